package transfer

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
)

// requestDifferences sends the sketches of as many slots as the sources could list in one reply.
// That also limits how long their scans take.
func (p *Pass) requestDifferences(now int64, out *paxos.Output) {
	room := p.pacing.shortRoom()
	q := paxos.DifferenceRequest{ID: p.nextID(), Room: 2 * room, Merge: p.Purpose == Merge}
	p.sketches = nil
	for _, slot := range p.slots {
		room -= paxos.MinWeight * (1 + slot.entries)
		if room < 0 && len(q.Slots) > 0 {
			p.pacing.isFull = true
			break
		}
		s := p.sketchOf(slot.from)
		p.sketches, p.scanned = append(p.sketches, s), p.scanned+slot.entries
		q.Slots = append(q.Slots, paxos.SlotSketch{From: slot.from, Cells: s.abridged(q.ID)})
	}
	p.send(now, p.sources, q, p.timeoutFor(q.Room), out)
}

// sketchOf returns the sketch of this node's entries in a slot.
func (p *Pass) sketchOf(from paxos.Place) sketch {
	_, entries := p.keys.SlotDigest(from.Slot)
	s := make(sketch, min(1+entries/entriesPerCell, maxCells))
	for r := range p.keys.Scan(from) {
		if p.isSketched(r) {
			s[s.cellOf(r.KeyHash)].Add(r.Digest())
		}
	}
	return s
}

// isSketched reports whether a sketch includes a record. It omits the copies that the pass has to
// prove, so that the sources list their votes.
func (p *Pass) isSketched(r *acceptor.Scanned) bool {
	return r.HasEntry() && (p.isUrgent() || r.IsVote(p.Config))
}

// comparison has the replies of all sources for one sketch, in the order of Pass.sources.
type comparison struct {
	from    paxos.Place
	sketch  sketch
	replies []*paxos.SlotDifference
	// to is where the shortest reply ends, or empty.
	to paxos.Key
}

func (c *comparison) covers(key paxos.Key) bool { return c.to == "" || key < c.to }

// isVerified reports whether the cells that the sources have omitted are equal to this node's.
func (c *comparison) isVerified() bool {
	return !slices.ContainsFunc(c.replies, func(d *paxos.SlotDifference) bool {
		return d.Omitted != c.sketch.without(cellSet(d.Differing))
	})
}

// isEqualAnywhere reports whether any source has the same entries as the sketch in a key's cell.
func (c *comparison) isEqualAnywhere(keyHash uint32) bool {
	return slices.ContainsFunc(c.replies, func(d *paxos.SlotDifference) bool {
		return !cellSet(d.Differing).has(c.sketch.cellOf(keyHash))
	})
}

// compareDifferences evaluates the keys that all replies cover. The others are requested again.
func (p *Pass) compareDifferences(now int64, tally *paxos.Tally[paxos.Body], out *paxos.Output) {
	var replies []paxos.Difference
	sketches := p.sketches
	tally.Each(func(from paxos.NodeID, reply *paxos.Body) {
		d := (*reply).(paxos.Difference)
		replies, sketches = append(replies, d), sketches[:min(len(sketches), len(d.Slots))]
		p.pacing.observe(from, d.Served)
		p.wanted = slices.Grow(p.wanted, countListed(d))
	})
	for i, s := range sketches {
		c := comparison{from: p.slots[0].from, sketch: s}
		for _, reply := range replies {
			d := &reply.Slots[i]
			c.replies = append(c.replies, d)
			if d.To != "" && c.covers(d.To) {
				c.to = d.To
			}
		}
		if !c.isVerified() {
			return
		}
		p.compareKeys(now, &c, out)
		if c.to != "" {
			p.slots[0].from.Key = c.to
			return
		}
		p.slots, p.listed = p.slots[1:], append(p.listed, c.from.Slot)
	}
}

func countListed(d paxos.Difference) (keys int) {
	for i := range d.Slots {
		keys += len(d.Slots[i].Listed)
	}
	return keys
}

// report is a listed record with the index of its source, or local.
type report struct {
	*paxos.Listed
	source int
}

// local is the source of this node's own records.
const local = -1

// compareKeys decides each key that a source has listed, and each local record that is in question.
func (p *Pass) compareKeys(now int64, c *comparison, out *paxos.Output) {
	lists := [][]paxos.Listed{p.questionable(c)}
	for _, d := range c.replies {
		lists = append(lists, d.Listed)
		p.keys.RaiseCollected(c.from.Slot, d.Collected, out)
	}
	var reports []report
	for {
		reports = takeSmallest(reports[:0], lists)
		if len(reports) == 0 || !c.covers(reports[0].Key) {
			return
		}
		p.compareKey(now, reports, out)
	}
}

// questionable returns the local copies that are to be proven, sorted. If the pass mirrors, it adds
// the records that no equal cell confirms.
func (p *Pass) questionable(c *comparison) (list []paxos.Listed) {
	if !p.Mirrors && !p.keys.MayHaveCopies(p.Config, c.from.Slot) {
		return nil
	}
	for r := range p.keys.Scan(c.from) {
		if r.HasEntry() && (!p.isSketched(r) || p.Mirrors && !c.isEqualAnywhere(r.KeyHash)) {
			list = append(list, r.Listed(p.Config))
		}
	}
	slices.SortFunc(list, func(a, b paxos.Listed) int { return cmp.Compare(a.Key, b.Key) })
	return list
}

// takeSmallest moves the records of the smallest key from sorted lists to reports. The first list
// is the local one.
func takeSmallest(reports []report, lists [][]paxos.Listed) []report {
	for i, list := range lists {
		if len(list) == 0 || len(reports) > 0 && reports[0].Key < list[0].Key {
			continue
		}
		if len(reports) > 0 && list[0].Key < reports[0].Key {
			reports = reports[:0]
		}
		reports = append(reports, report{Listed: &list[0], source: i + local})
	}
	for _, r := range reports {
		lists[r.source-local] = lists[r.source-local][1:]
	}
	return reports
}
