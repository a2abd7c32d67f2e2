package archive

import (
	"cmp"
	"slices"
)

// link resolves the ties of the records, and chains the versions of each Config.
func (p *Part) link() error {
	if err := p.loadTargets(); err != nil {
		return err
	}
	all := slices.Concat(p.records, p.targets)
	byKey, configs := make(map[digest]*Record, len(all)), make(map[digest][]*Record)
	for _, r := range all {
		if byKey[r.id] != nil {
			continue
		}
		byKey[r.id] = r
		if r.Version > 0 {
			configs[r.config] = append(configs[r.config], r)
		}
	}
	for _, r := range all {
		for _, tie := range r.ties {
			if target := byKey[tie.id]; target != nil && r.refersTo(tie, target) {
				r.Targets, target.HasDependents = append(r.Targets, target), true
			} else {
				r.Orphan = true
			}
		}
	}
	for _, versions := range configs {
		slices.SortFunc(versions, func(a, b *Record) int { return cmp.Compare(a.Version, b.Version) })
		for i, r := range versions[1:] {
			r.Previous, versions[i].HasDependents = versions[i], true
		}
	}
	return nil
}

// loadTargets moves the records that others are tied to from the chunks into memory.
func (p *Part) loadTargets() error {
	isTarget := make(map[digest]bool)
	for _, r := range slices.Concat(p.records, p.targets) {
		for _, tie := range r.ties {
			isTarget[tie.id] = true
		}
	}
	if len(isTarget) == 0 {
		return nil
	}
	err := p.deleteFromChunks(func(r *Record) bool {
		if isTarget[r.id] {
			p.records = append(p.records, r)
		}
		return isTarget[r.id]
	})
	slices.SortFunc(p.records, func(a, b *Record) int { return cmp.Compare(a.key.offset, b.key.offset) }) // as in the file
	return err
}

// refersTo reports whether a tie of r refers to the entry in target rather than to an earlier entry
// of that key. Both are possible, because a backup reads the two keys at different times.
//
// If the file lacks the rev of the tie, a target that is newer than r counts as a successor. Tokens
// of different proposers are ordered only as well as their clocks, so in that case the entry that
// target replaced must also be newer than r.
func (r *Record) refersTo(tie keyTie, target *Record) bool {
	switch {
	case tie.rev.Token != 0:
		return target.HasTenure(tie.rev)
	case r.rev.Token == 0:
		return true
	case r.rev.Node == target.rev.Node && r.rev.Incarnation == target.rev.Incarnation:
		return target.rev.Token <= r.rev.Token
	}
	return target.prevToken <= r.rev.Token
}

// dependencies returns the records that a restore handles before r.
func (r *Record) dependencies() []*Record {
	if r.Previous != nil {
		return []*Record{r.Previous} // a version has no ties
	}
	return r.Targets
}

// EachWave passes the records to visit in topological order, in groups that can be restored
// concurrently, until visit fails. Each record comes after its Targets and its Previous, which may
// be Outside. Records that depend on a cycle of ties are omitted. The time is linear in records and
// ties.
func (p *Part) EachWave(visit func([]*Record) error) error {
	if err := p.eachChunk(visit); err != nil {
		return err
	}
	var wave []*Record
	waiting, dependents := make(map[*Record]int), make(map[*Record][]*Record)
	for _, r := range p.withDependencies() {
		before := r.dependencies()
		for _, b := range before {
			waiting[r]++
			dependents[b] = append(dependents[b], r)
		}
		if len(before) == 0 {
			wave = append(wave, r)
		}
	}
	for len(wave) > 0 {
		if err := visit(wave); err != nil {
			return err
		}
		var next []*Record
		for _, r := range wave {
			for _, d := range dependents[r] {
				waiting[d]--
				if waiting[d] == 0 {
					next = append(next, d)
				}
			}
		}
		wave = next
	}
	return nil
}
