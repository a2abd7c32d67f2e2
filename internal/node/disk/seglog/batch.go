package seglog

import (
	"cmp"
	"errors"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
)

// Batch is a set of changes that become durable atomically.
type Batch struct {
	// Wipe deletes all records, and Unflag clears their flags. Both precede the changes.
	Wipe, Unflag bool
	// Changes are applied in order. Commit reorders and overwrites them.
	Changes []Change
	// State, unless it is nil, replaces the owner's state. The log keeps it.
	State []byte
	// EndsLoss makes the records that the log has after the batch count as complete: see Heal.
	EndsLoss bool
}

// Change sets or deletes the record of a name.
type Change struct {
	Record
	IsDeletion bool
}

// Commit makes a batch durable. If it returns fault.ErrMissing, the batch is in the open files, and
// is durable once a Probe succeeds.
func (l *Log) Commit(b *Batch) error {
	b.Changes = lastChanges(b.Changes)
	pieces := l.splitValues(b.Changes)
	need := demandOf(b, pieces)
	if err := l.commit(b, pieces, need); err != nil {
		return l.adviseOnSpace(err, need.size)
	}
	return l.confirm()
}

func (l *Log) commit(b *Batch, pieces []Record, need demand) error {
	if err := l.keepPace(need.size); err != nil {
		return err
	}
	formers, err := l.findFormers(b)
	if err != nil {
		return err
	}
	steps, longest := l.cleaner.steps, l.longestValue()
	pieces, rest, err := l.commitLeadingPieces(pieces, need.less(formers), b.State)
	if err != nil {
		return err
	}
	if l.cleaner.steps != steps { // records have moved
		if formers, err = l.findFormers(b); err != nil {
			return err
		}
	}
	c := l.commitOf(b, pieces, formers, rest)
	defer c.release()
	if err := l.write(c); err != nil {
		return err
	}
	l.warnOfLost(c)
	l.offerOldest()
	l.replaced.clock += need.size - rest + int64(c.header.length)
	l.reserve.isDue = l.reserve.isDue || l.longestValue() > longest
	return l.restoreReserveIfDue()
}

// commitLeadingPieces returns when the tail has room for the rest of a batch. If space is short,
// it commits pieces until then. It returns the other pieces, and the size of that rest.
func (l *Log) commitLeadingPieces(pieces []Record, d demand, state []byte) (_ []Record, rest int64, err error) {
	for {
		if err := l.awaitRoom(d, state); err != nil || l.roomFor(d.size, state) <= l.tailRoom() {
			return pieces, d.size, err
		}
		count, size, err := l.commitPieces(pieces)
		if err != nil {
			return nil, 0, err
		}
		pieces, d.size, d.divisible = pieces[count:], d.size-size, d.divisible-size
	}
}

// lastChanges returns the last change of each name.
func lastChanges(all []Change) []Change {
	isChanged, first := make(map[Name]struct{}, len(all)), len(all)
	for i := range slices.Backward(all) {
		before := len(isChanged)
		isChanged[all[i].Name] = struct{}{}
		if len(isChanged) > before {
			first--
			all[first] = all[i]
		}
	}
	return all[first:]
}

func (l *Log) commitOf(b *Batch, pieces []Record, formers []former, size int64) *commit {
	c := newCommit(l)
	c.bytes = slices.Grow(c.bytes, int(l.roomFor(size, b.State)))
	c.header.batches++
	c.changes, c.endsLoss = b.Changes, b.EndsLoss
	c.isWipe, c.isUnflag, c.hasAbout = b.Wipe, b.Unflag, b.Wipe || b.Unflag || b.State != nil
	if b.State != nil {
		c.about.state = b.State
	}
	for i := range pieces {
		c.addRecord(&pieces[i], l.hashOf(pieces[i].Name))
	}
	for i := range b.Changes {
		if change := &b.Changes[i]; !change.IsDeletion {
			c.addRecord(&change.Record, l.hashOf(change.Name))
		}
	}
	for _, r := range formers {
		c.remove(r)
	}
	return c
}

// findFormers returns the live records that have the names of a batch. It reads the name of each
// record with the right hash, because another name may have that hash too.
func (l *Log) findFormers(b *Batch) ([]former, error) {
	if b.Wipe {
		return nil, nil
	}
	var candidates []former
	var locations []location
	for i := range b.Changes {
		name := b.Changes[i].Name
		hash := l.hashOf(name)
		locations = l.index.appendAll(locations[:0], hash)
		for _, at := range locations {
			candidates = append(candidates, former{name: name, indexed: indexed{hash, at}})
		}
	}
	err := inParallel(len(candidates), func(r *reader, i int) error { return l.verify(r, &candidates[i]) })
	return withoutRepetitions(slices.DeleteFunc(candidates, func(r former) bool { return r.size == 0 })), err
}

// withoutRepetitions keeps one former for each record. An unreadable record is a former of all
// names with its hash.
func withoutRepetitions(all []former) []former {
	if !slices.ContainsFunc(all, func(r former) bool { return r.isLost }) {
		return all
	}
	slices.SortFunc(all, func(a, b former) int { return cmp.Compare(a.place(), b.place()) })
	return slices.CompactFunc(all, func(a, b former) bool { return a.location == b.location })
}

// verify completes a candidate of findFormers, or zeroes it if its record has another name.
func (l *Log) verify(r *reader, candidate *former) error {
	const usualBodyBytes = 512 // a longer head costs a second read
	expected := maxPrefixBytes + int64(len(candidate.name.Key)) + usualBodyBytes
	e, err := r.head(l.segment(candidate.segment), l.options.ID, candidate.location, expected)
	switch {
	case errors.Is(err, fault.ErrDamaged):
		candidate.isLost = true
	case err == nil && e.hasName(candidate.name):
		candidate.hasValue = e.valueBytes > 0 || e.pieceCount > 0
	default:
		*candidate = former{}
		return err
	}
	candidate.pieces, err = l.piecesOf(r, candidate.place())
	return err
}
