package codec

import (
	"math"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Minimum encoded lengths of list elements, in bytes.
const (
	minIDBytes      = 1
	minKeyBytes     = 1
	minBallotBytes  = 1 + minIDBytes
	minSeatBytes    = minIDBytes + 1 + 1
	minTieBytes     = 1 + 1 + minIDBytes + 1 + minBallotBytes + 1
	minHeldBytes    = minBallotBytes + 1 + 1 + 1
	minRecordBytes  = minKeyBytes + minBallotBytes + minHeldBytes
	minStateBytes   = 1 + minKeyBytes + minKeyBytes + minBallotBytes + minBallotBytes + 1
	minHeldRevBytes = minKeyBytes + minBallotBytes + 1
	minMarkBytes    = minIDBytes + 1 + 1
)

func (c *coder) ballot(b *paxos.Ballot) {
	switch {
	case c.reading:
		b.Counter = c.readUvarint()
		c.readID(&b.Proposer)
	case *b == paxos.Ballot{}: // most messages have several
		c.buf = append(c.buf, 0, 0)
	default:
		c.write(b.Counter)
		c.id(&b.Proposer)
	}
}

// Flags of an entry.
const (
	isTombstone = 1 << iota
	hasAfter    // After follows the entry, even if it is zero
	hasLineage  // the lineage follows; needs paxos.CapSwap on the wire, and format 4 on disk
	isStub      // the length replaces the value; needs paxos.CapStubs
	isLost      // only with isStub, which it allows anywhere; needs paxos.CapDamage, or disk format 7
)

// entry codes an entry that may be stored, so it must have its value.
func (c *coder) entry(n *paxos.Entry) {
	if c.reading {
		c.readEntry(n)
	} else {
		c.entryOrStub(n)
	}
	if n.IsStub() && !n.Lost {
		c.fail(ErrMalformed, "the entry %s lacks its value", n.Rev)
	}
}

// readEntry decodes an entry. It allocates no ties for one that is only mutable.
func (c *coder) readEntry(n *paxos.Entry) {
	n.Ties = c.onlyTie[:]
	c.entryOrStub(n)
	if len(n.Ties) != 1 { // list has not used onlyTie
		return
	}
	n.Ties = paxos.MutableTies
	if c.onlyTie[0] != paxos.Mutable {
		n.Ties = []paxos.Tie{c.onlyTie[0]}
	}
	c.onlyTie[0] = paxos.Tie{}
}

func (c *coder) entryOrStub(n *paxos.Entry) {
	c.ballot(&n.Rev)
	c.ballot(&n.Prev)
	is := byte(0)
	if n.Tombstone {
		is |= isTombstone
	}
	if !n.Tombstone && n.Prev.IsZero() || n.After != (paxos.Ballot{}) {
		is |= hasAfter
	}
	if n.Lineage != nil {
		is |= hasLineage
	}
	if n.IsStub() {
		is |= isStub
	}
	if n.Lost {
		is |= isLost
	}
	c.byte(&is)
	if is > isTombstone|hasAfter|hasLineage|isStub|isLost || is&(isStub|isLost) == isLost {
		c.fail(ErrMalformed, "invalid entry flags %d", is)
	}
	if c.reading {
		n.Tombstone, n.Lost = is&isTombstone != 0, is&isLost != 0
	}
	if is&isStub != 0 {
		c.stubBytes(n)
	} else {
		c.text((*string)(&n.Value))
	}
	list(c, &n.Ties, minTieBytes, (*coder).tie)
	switch {
	case is&hasAfter != 0:
		c.ballot(&n.After)
	case !n.Tombstone && n.Prev.IsZero():
		n.After = paxos.Unknown // a stored entry that predates After
	}
	if is&hasLineage != 0 {
		required(c, &n.Lineage, (*coder).lineage)
	}
}

func (c *coder) stubBytes(n *paxos.Entry) {
	c.uint32(&n.StubBytes)
	if n.StubBytes == 0 || n.Tombstone {
		c.fail(ErrMalformed, "the stub %s stands for no value", n.Rev)
	}
	if c.reading {
		n.Value = ""
	}
}

func (c *coder) lineage(l *paxos.Lineage) {
	c.ballot(&l.Since)
	list(c, &l.Ancestors, minBallotBytes, (*coder).ballot)
	c.ballot(&l.Horizon)
}

// tie codes a tie. Its node name is coded as an ID without an incarnation, so that it is written
// once per frame and interned.
func (c *coder) tie(g *paxos.Tie) {
	c.byte((*byte)(&g.Kind))
	if g.Kind < paxos.TiePID || g.Kind > paxos.TieTime {
		c.fail(ErrMalformed, "invalid tie kind %d", g.Kind)
	}
	c.text(&g.Subject)
	node := paxos.NodeID{Name: g.Node}
	c.id(&node)
	if node.Incarnation != 0 {
		c.fail(ErrMalformed, "the node name of a tie has an incarnation")
	}
	if c.reading {
		g.Node = node.Name
	}
	c.uint32(&g.Creation)
	c.ballot(&g.Rev)
	c.varint(&g.Deadline)
}

func (c *coder) tieState(s *paxos.TieState) {
	c.byte((*byte)(s))
	if *s > paxos.Gone {
		c.fail(ErrMalformed, "invalid tie state %d", *s)
	}
}

func (c *coder) vote(v *paxos.Vote) {
	c.ballot(&v.Ballot)
	if c.reading {
		v.Entry = c.cachedEntry(&v.Ballot)
	} else {
		optional(c, &v.Entry, (*coder).entryOrStub)
	}
	c.omitted(v)
	c.ownAndProvisional(&v.Own, &v.Provisional)
	c.tieState(&v.Tie)
}

func (c *coder) config(g *paxos.Config) {
	c.uvarint((*uint64)(&g.Cluster))
	c.uvarint((*uint64)(&g.Epoch))
	c.within(&g.Size, math.MaxInt)
	list(c, &g.Seats, minSeatBytes, (*coder).seat)
	c.uvarint((*uint64)(&g.Former))
	c.uvarint((*uint64)(&g.Reset.Epoch))
	c.resetSources(&g.Reset)
	c.within(&g.Reset.Need, math.MaxInt)
}

func (c *coder) seat(s *paxos.Seat) {
	c.id(&s.Node)
	c.uvarint((*uint64)(&s.Since))
	c.bool(&s.Replaced)
}

func (c *coder) configVote(v *paxos.ConfigVote) {
	c.ballot(&v.Ballot)
	optional(c, &v.Config, (*coder).config)
	c.bool(&v.Recovery)
}

// place codes a position, which may be the end of the last slot.
func (c *coder) place(p *paxos.Place) {
	c.within(&p.Slot, paxos.Slots)
	c.key(&p.Key)
}

func (c *coder) slotState(s *paxos.SlotState) {
	c.within(&s.Slot, paxos.Slots-1)
	c.key(&s.From)
	c.key(&s.To)
	c.floor(s)
	c.ballot(&s.Collected)
	list(c, &s.Records, minRecordBytes, (*coder).keyRecord)
}

// keyRecord codes a record of a merge. Its strings go into the arena, because the receiver packs
// most records and then drops the strings. The other records are detached.
func (c *coder) keyRecord(r *paxos.KeyRecord) {
	c.useArena = c.reading
	c.key(&r.Key)
	c.ballot(&r.Promised)
	c.heldEntry(&r.Held)
	c.useArena = false
	c.ownAndProvisional(&r.Held.Own, &r.Provisional)
	if c.reading && !r.Packs() {
		r.Detach()
	}
}

func (c *coder) held(h *paxos.Held) {
	c.heldEntry(h)
	c.bool(&h.Own)
}

// heldEntry codes the fields of h before Own.
func (c *coder) heldEntry(h *paxos.Held) {
	c.ballot(&h.Ballot)
	optional(c, &h.Entry, (*coder).entry)
	c.uvarint((*uint64)(&h.Epoch))
}

func (c *coder) cursor(r *paxos.Cursor) {
	c.uvarint(&r.Log)
	c.uvarint(&r.Seq)
	c.within(&r.Slot, paxos.Slots)
	c.key(&r.After)
}

func (c *coder) heldRev(h *paxos.HeldRev) {
	c.key(&h.Key)
	c.ballot(&h.Rev)
	c.bool(&h.Tombstone)
}

func (c *coder) mark(m *paxos.Mark) {
	c.id(&m.Member)
	c.uvarint(&m.Incarnation)
	c.uvarint(&m.Commits)
}
