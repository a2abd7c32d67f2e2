package codec

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Minimum encoded lengths of list elements, in bytes.
const (
	digestBytes        = 16
	minSummaryBytes    = 1 + 1 + digestBytes + minBallotBytes + 1
	minSketchBytes     = 1 + minKeyBytes + 1 + minCellBytes
	minDifferenceBytes = 1 + digestBytes + 1 + minKeyBytes + minBallotBytes
	minListedBytes     = minKeyBytes + minBallotBytes + 1 + 1 + 1 + 1
)

// minCellBytes is the length of paxos.SlotSketch.Cells with one cell.
const minCellBytes = 2

// transferMessage continues listingMessage for the types of paxos.CapRepair.
func (c *coder) transferMessage(b paxos.Body) paxos.Body {
	switch m := b.(type) {
	case paxos.Holdings:
		c.head(56)
		c.uvarint(&m.Incarnation)
		c.byte((*byte)(&m.Role))
		if m.Role > paxos.Seatless {
			c.fail(ErrMalformed, "invalid role %d", m.Role)
		}
		c.uvarint((*uint64)(&m.CaughtUp))
		c.bool(&m.HasData)
		return result(c, &m)
	case paxos.SummaryRequest:
		c.head(66)
		c.exchangeID(&m.ID)
		c.digest(&m.Digest)
		c.bool(&m.Merge)
		return result(c, &m)
	case paxos.Summary:
		c.head(67)
		c.exchangeID(&m.ID)
		c.uvarint((*uint64)(&m.Done))
		c.uvarint(&m.Promised)
		c.bool(&m.Same)
		list(c, &m.Slots, minSummaryBytes, (*coder).slotSummary)
		return result(c, &m)
	case paxos.DifferenceRequest:
		c.head(68)
		c.exchangeID(&m.ID)
		list(c, &m.Slots, minSketchBytes, (*coder).slotSketch)
		c.within(&m.Room, math.MaxInt)
		c.bool(&m.Merge)
		return result(c, &m)
	case paxos.Difference:
		c.head(69)
		c.exchangeID(&m.ID)
		list(c, &m.Slots, minDifferenceBytes, (*coder).slotDifference)
		c.uvarint(&m.Served)
		return result(c, &m)
	case paxos.Fetch:
		c.head(70)
		c.exchangeID(&m.ID)
		list(c, &m.Keys, minKeyBytes, (*coder).transientKey)
		c.within(&m.Room, math.MaxInt)
		return result(c, &m)
	case paxos.Fetched:
		c.head(71)
		c.exchangeID(&m.ID)
		list(c, &m.Held, minHeldBytes, (*coder).held)
		c.uvarint(&m.Served)
		return result(c, &m)
	}
	return c.damageMessage(b)
}

func (c *coder) exchangeID(id *paxos.ExchangeID) {
	c.uvarint(&id.Incarnation)
	c.uvarint(&id.Serial)
}

// digest codes a digest with a fixed length, because its bits are random.
func (c *coder) digest(d *paxos.Digest) {
	switch {
	case !c.reading:
		c.buf = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(c.buf, d.High), d.Low)
	case c.left() < digestBytes:
		c.fail(ErrTruncated, "incomplete digest")
	default:
		d.High, d.Low = binary.BigEndian.Uint64(c.buf[c.pos:]), binary.BigEndian.Uint64(c.buf[c.pos+8:])
		c.pos += digestBytes
	}
}

func (c *coder) slotSummary(s *paxos.SlotSummary) {
	c.within(&s.Slot, paxos.Slots-1)
	c.within(&s.Entries, math.MaxInt)
	c.digest(&s.Digest)
	c.ballot(&s.Collected)
	c.bool(&s.Provisional)
}

func (c *coder) slotSketch(s *paxos.SlotSketch) {
	c.within(&s.From.Slot, paxos.Slots-1)
	c.key(&s.From.Key)
	c.text(&s.Cells)
	if len(s.Cells) < minCellBytes {
		c.fail(ErrMalformed, "a sketch without a cell")
	}
}

func (c *coder) slotDifference(d *paxos.SlotDifference) {
	c.text(&d.Differing)
	c.digest(&d.Omitted)
	list(c, &d.Listed, minListedBytes, (*coder).listed)
	c.key(&d.To)
	c.ballot(&d.Collected)
}

func (c *coder) listed(l *paxos.Listed) {
	c.transientKey(&l.Key)
	c.ballot(&l.Ballot)
	c.bool(&l.Tombstone)
	c.within(&l.EntryWeight, math.MaxInt)
	c.within(&l.Proof, math.MaxInt)
	optional(c, &l.Provisional, (*coder).provisionalVote)
}

// resetSources codes Sources and Since of a Reset. Nodes of every release store and forward
// configurations, so Since cannot depend on a capability. It is the incarnation of a last source
// without a name, which to an older node is a member that never connects.
func (c *coder) resetSources(r *paxos.Reset) {
	sources := r.Sources
	if !c.reading && r.Since != 0 {
		sources = append(slices.Clip(sources), paxos.NodeID{Incarnation: uint64(r.Since)})
	}
	list(c, &sources, minIDBytes, (*coder).id)
	if !c.reading {
		return
	}
	r.Sources, r.Since = sources, 0
	if last := len(sources) - 1; last > 0 && sources[last].Name == "" && sources[last].Incarnation != 0 {
		r.Sources, r.Since = sources[:last], paxos.Epoch(sources[last].Incarnation)
	}
}
