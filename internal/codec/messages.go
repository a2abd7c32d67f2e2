package codec

import (
	"math"
	"slices"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// withContext is set in a tag byte if cluster and epoch follow.
const withContext = 0x80

// types maps each tag to the zero message of its type. Tags are part of the format and are never reused.
var types = [withContext]paxos.Body{
	1: paxos.Prepare{}, paxos.Accept{}, paxos.Query{}, paxos.Inspect{}, paxos.Collect{}, paxos.Chosen{},

	16: paxos.Promise{}, paxos.Accepted{}, paxos.Nack{}, paxos.Answer{}, paxos.Inspected{},

	32: paxos.TurnRequest{}, paxos.TurnGrant{}, paxos.TurnDone{},

	48: paxos.Hello{}, paxos.ConfigPrepare{}, paxos.ConfigPromise{}, paxos.ConfigNack{},
	paxos.ConfigAccept{}, paxos.ConfigAccepted{}, paxos.ConfigChosen{}, paxos.ConfigRequest{},

	64: paxos.MergeRequest{}, paxos.MergeState{},

	72: paxos.InventoryRequest{}, paxos.Inventory{},

	// Extensions: see paxos.Requires.
	80: paxos.Progress{}, paxos.Marks{},
	88: paxos.Confirm{}, paxos.Confirmed{},
}

// message encodes b, or decodes and returns a message with the tag of b. It handles the frequent messages about keys
// itself.
func (c *coder) message(b paxos.Body) paxos.Body {
	switch m := b.(type) {
	case paxos.Prepare:
		c.head(1)
		c.key(&m.Key)
		c.preparedEntry(&m)
		c.ballot(&m.Over)
		return result(c, &m)
	case paxos.Accept:
		c.head(2)
		c.key(&m.Key)
		c.ballot(&m.Ballot)
		required(c, &m.Entry, (*coder).entry)
		return result(c, &m)
	case paxos.Query:
		c.head(3)
		c.transientKey(&m.Key)
		c.round(&m.Round, &m.BallotOnly, &m.ForCaller)
		return result(c, &m)
	case paxos.Inspect:
		if c.inspect(&m); m.Key == "" {
			return c.asHeartbeat(&m)
		}
		return result(c, &m)
	case paxos.Collect:
		c.head(5)
		c.key(&m.Key)
		c.ballot(&m.Ballot)
		return result(c, &m)
	case paxos.Chosen:
		c.head(6)
		c.key(&m.Key)
		c.ballot(&m.Ballot)
		return result(c, &m)
	case paxos.Promise:
		c.head(16)
		c.key(&m.Key)
		c.ballot(&m.Ballot)
		c.vote(&m.Vote)
		c.ballot(&m.Collected)
		return result(c, &m)
	case paxos.Accepted:
		c.head(17)
		c.transientKey(&m.Key)
		c.ballot(&m.Ballot)
		return result(c, &m)
	case paxos.Nack:
		c.head(18)
		c.key(&m.Key)
		c.rejectedBallot(&m)
		c.ballot(&m.Promised)
		return result(c, &m)
	case paxos.Answer:
		c.head(19)
		c.transientKey(&m.Key)
		c.round(&m.Round, &m.BallotOnly, &m.ForCaller)
		c.vote(&m.Vote)
		c.bool(&m.Record)
		c.ballot(&m.Promised)
		c.ballot(&m.Floor)
		return result(c, &m)
	case paxos.Inspected:
		if c.inspected(&m); m.Key == "" {
			return c.asHeartbeatReply(&m)
		}
		return result(c, &m)
	case paxos.TurnRequest:
		c.head(32)
		c.key(&m.Key)
		c.uvarint(&m.Op)
		return result(c, &m)
	case paxos.TurnGrant:
		c.head(33)
		c.key(&m.Key)
		c.uvarint(&m.Op)
		return result(c, &m)
	case paxos.TurnDone:
		c.head(34)
		c.key(&m.Key)
		c.uvarint(&m.Op)
		return result(c, &m)
	}
	return c.memberMessage(b)
}

// memberMessage continues message for the types about membership, merges and inventories.
func (c *coder) memberMessage(b paxos.Body) paxos.Body {
	switch m := b.(type) {
	case paxos.Hello:
		c.head(48)
		c.within(&m.Size, math.MaxInt)
		c.uvarint(&m.Incarnation)
		c.uint32(&m.Creation)
		c.helloConfig(&m.Config, &m.Refused)
		c.uvarint((*uint64)(&m.Done))
		c.bool(&m.Reply)
		return result(c, &m)
	case paxos.ConfigPrepare:
		c.head(49)
		c.ballot(&m.Ballot)
		c.bool(&m.Recovery)
		c.uvarint((*uint64)(&m.Former))
		return result(c, &m)
	case paxos.ConfigPromise:
		if c.configPromise(&m); m.Ballot.IsZero() {
			return c.asLinks(&m)
		}
		return result(c, &m)
	case paxos.ConfigNack:
		c.head(51)
		c.ballot(&m.Ballot)
		c.ballot(&m.Promised)
		return result(c, &m)
	case paxos.ConfigAccept:
		c.head(52)
		c.configVote(&m.Vote)
		return result(c, &m)
	case paxos.ConfigAccepted:
		c.head(53)
		c.ballot(&m.Ballot)
		return result(c, &m)
	case paxos.ConfigChosen:
		c.head(54)
		required(c, &m.Config, (*coder).config)
		return result(c, &m)
	case paxos.ConfigRequest:
		c.head(55)
		return result(c, &m)
	case paxos.MergeRequest:
		c.head(64)
		c.place(&m.From)
		c.within(&m.Until, paxos.Slots)
		return result(c, &m)
	case paxos.MergeState:
		c.head(65)
		c.place(&m.From)
		c.place(&m.Next)
		c.bool(&m.Voting)
		list(c, &m.States, minStateBytes, (*coder).slotState)
		if len(m.States) > paxos.Slots {
			c.fail(ErrMalformed, "too many slot states: %d", len(m.States))
		}
		return result(c, &m)
	case paxos.InventoryRequest:
		c.head(72)
		c.round(&m.Round, &m.MayWait, &m.ForCaller)
		c.key(&m.Prefix)
		list(c, &m.Only, minKeyBytes, (*coder).key)
		c.requestCursor(&m.From)
		return result(c, &m)
	case paxos.Inventory:
		c.head(73)
		c.round(&m.Round, &m.WaitDeclined, &m.ForCaller)
		c.key(&m.Prefix)
		c.requestCursor(&m.From)
		c.nextCursor(&m)
		c.bool(&m.End)
		c.ballot(&m.Floor)
		list(c, &m.Held, minHeldRevBytes, (*coder).heldRev)
		return result(c, &m)
	}
	return c.extension(b)
}

// extension continues message for the types that require a capability.
func (c *coder) extension(b paxos.Body) paxos.Body {
	switch m := b.(type) {
	case paxos.Progress:
		c.head(80)
		c.mark(&m.Mark)
		return result(c, &m)
	case paxos.Marks:
		c.head(81)
		list(c, &m.Marks, minMarkBytes, (*coder).mark)
		if c.byte((*byte)(&m.Standing)); m.Standing > paxos.RolledBack {
			c.fail(ErrMalformed, "invalid standing %d", m.Standing)
		}
		c.bool(&m.Informed)
		c.bool(&m.Reply)
		return result(c, &m)
	case paxos.Confirm:
		c.head(88)
		c.confirmID(&m.ID)
		c.tie(&m.Node)
		return result(c, &m)
	case paxos.Confirmed:
		c.head(89)
		c.confirmID(&m.ID)
		c.bool(&m.Heard)
		c.uvarint(&m.Suspected)
		optional(c, &m.Next, (*coder).config)
		return result(c, &m)
	}
	c.untagged(b)
	return nil
}

func (c *coder) configPromise(m *paxos.ConfigPromise) {
	c.head(50)
	c.ballot(&m.Ballot)
	c.configVote(&m.Vote)
	list(c, &m.Connected, minIDBytes, (*coder).id)
}

func (c *coder) inspect(m *paxos.Inspect) {
	c.head(4)
	c.key(&m.Key)
	c.uvarint(&m.Round)
	list(c, &m.Ties, minTieBytes, (*coder).tie)
}

func (c *coder) inspected(m *paxos.Inspected) {
	c.head(20)
	c.key(&m.Key)
	c.uvarint(&m.Round)
	c.tieState(&m.Tie)
}

// result returns the decoded message. When encoding it returns nil, which avoids an allocation.
func result[M paxos.Body](c *coder, m *M) paxos.Body {
	if c.reading {
		return *m
	}
	return nil
}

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
	c.uvarint(&b.Counter)
	c.id(&b.Proposer)
}

// Flags of an entry.
const (
	isTombstone = 1 << iota
	hasAfter    // After follows the entry, even if it is zero
)

func (c *coder) entry(n *paxos.Entry) {
	c.ballot(&n.Rev)
	c.ballot(&n.Prev)
	is := byte(0)
	if n.Tombstone {
		is |= isTombstone
	}
	if !n.Tombstone && n.Prev.IsZero() || n.After != (paxos.Ballot{}) {
		is |= hasAfter
	}
	if c.byte(&is); is > isTombstone|hasAfter {
		c.fail(ErrMalformed, "invalid entry flags %d", is)
	}
	if c.reading {
		n.Tombstone = is&isTombstone != 0
	}
	c.text((*string)(&n.Value))
	list(c, &n.Ties, minTieBytes, (*coder).tie)
	switch {
	case is&hasAfter != 0:
		c.ballot(&n.After)
	case !n.Tombstone && n.Prev.IsZero():
		n.After = paxos.Unknown // a stored entry that predates After
	}
}

// tie codes a tie. Its node name is coded as an ID without an incarnation, so that it is written once per frame and
// interned.
func (c *coder) tie(g *paxos.Tie) {
	c.byte((*byte)(&g.Kind))
	if g.Kind < paxos.TiePID || g.Kind > paxos.TieTime {
		c.fail(ErrMalformed, "invalid tie kind %d", g.Kind)
	}
	c.text(&g.Subject)
	node := paxos.NodeID{Name: g.Node}
	if c.id(&node); node.Incarnation != 0 {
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
	if c.byte((*byte)(s)); *s > paxos.Gone {
		c.fail(ErrMalformed, "invalid tie state %d", *s)
	}
}

func (c *coder) vote(v *paxos.Vote) {
	c.ballot(&v.Ballot)
	if c.reading {
		v.Entry = c.cachedEntry(&v.Ballot)
	} else {
		optional(c, &v.Entry, (*coder).entry)
	}
	c.omitted(v)
	c.bool(&v.Own)
	c.tieState(&v.Tie)
}

func (c *coder) config(g *paxos.Config) {
	c.uvarint((*uint64)(&g.Cluster))
	c.uvarint((*uint64)(&g.Epoch))
	c.within(&g.Size, math.MaxInt)
	list(c, &g.Seats, minSeatBytes, (*coder).seat)
	c.uvarint((*uint64)(&g.Former))
	c.uvarint((*uint64)(&g.Reset.Epoch))
	list(c, &g.Reset.Sources, minIDBytes, (*coder).id)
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

// keyRecord codes a record of a merge. Its strings go into the arena, because the receiver packs most records and
// then drops the strings. The other records are detached.
func (c *coder) keyRecord(r *paxos.KeyRecord) {
	c.useArena = c.reading
	c.key(&r.Key)
	c.ballot(&r.Promised)
	c.held(&r.Held)
	if c.useArena = false; c.reading && !r.Packs() {
		r.Detach()
	}
}

func (c *coder) held(h *paxos.Held) {
	c.ballot(&h.Ballot)
	optional(c, &h.Entry, (*coder).entry)
	c.uvarint((*uint64)(&h.Epoch))
	c.bool(&h.Own)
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

// entryCache caches the entries of recently decoded votes, indexed by ballot. Repeated gets of a tied key return the same
// entry, which then needs no allocation. Entries are immutable, so all decoders share the cache.
var entryCache [256]atomic.Pointer[paxos.Entry]

// maxCachedWeight is the maximum weight of a cached entry, which limits the cache to 256 KiB.
const maxCachedWeight = 1 << 10

// cachedEntry decodes the optional entry of a vote at ballot b, and returns the cached copy if that is equal.
func (c *coder) cachedEntry(b *paxos.Ballot) *paxos.Entry {
	is := false
	if c.bool(&is); !is {
		return nil
	}
	at := &entryCache[b.Counter%uint64(len(entryCache))]
	last := at.Load()
	if last == nil {
		last = &paxos.Entry{}
	}
	// Decode over a copy of the cached entry: text does not allocate a string that is unchanged.
	e, ties := &c.draft, append(c.ties[:0], last.Ties...)
	*e = *last
	e.Ties, e.After = ties, paxos.Ballot{}
	if c.entry(e); !equalEntries(e, last) {
		last = new(paxos.Entry)
		*last = *e
		if last.Ties = slices.Clone(e.Ties); len(last.Ties) > 0 && last.Weight() <= maxCachedWeight && c.err == nil {
			at.Store(last)
		}
	}
	if cap(e.Ties) > cap(ties) && cap(e.Ties) <= maxLinearIDs {
		ties = e.Ties
	}
	clear(ties[:cap(ties)])
	c.draft, c.ties = paxos.Entry{}, ties
	return last
}

func equalEntries(a, b *paxos.Entry) bool {
	return a.Rev == b.Rev && a.Prev == b.Prev && a.After == b.After && a.Tombstone == b.Tombstone &&
		a.Value == b.Value && slices.Equal(a.Ties, b.Ties)
}
