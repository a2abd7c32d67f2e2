package codec

import "github.com/paxoskv/paxoskv/internal/paxos"

// Some fields and message types predate the capability exchange, and have no bytes or tag of their
// own. They are encoded as special values of other fields, which nodes of release 0.1 ignore, echo
// or reject harmlessly. Nodes of release 0.2 send and expect these encodings, so they cannot change
// within version 2. testdata/v2-compat.golden pins them.
//
// Do not add to this file: a new meaning needs a new message type and a capability.

// Flags in the top bits of a Round. Every version echoes the whole number in its reply.
const (
	// optionBit is BallotOnly in a Query and an Answer, MayWait in an InventoryRequest, and
	// WaitDeclined in an Inventory. So a node that only echoes it declines to wait.
	optionBit = 1 << 62
	// forCallerBit is ForCaller in all four.
	forCallerBit = 1 << 63
	roundFlags   = optionBit | forCallerBit
)

// round codes a round number with its flags.
func (c *coder) round(round *uint64, option, forCaller *bool) {
	if c.reading {
		n := c.readUvarint()
		*round, *option, *forCaller = n&^roundFlags, n&optionBit != 0, n&forCallerBit != 0
		return
	}
	n := *round
	if n&roundFlags != 0 {
		c.fail(ErrMalformed, "round %d is too high", n)
	}
	if *option {
		n |= optionBit
	}
	if *forCaller {
		n |= forCallerBit
	}
	c.write(n)
}

// implied codes a flag that takes no bytes, because other fields determine its value.
func (c *coder) implied(flag *bool, value bool, name string) {
	if c.reading {
		*flag = value
	} else if *flag != value {
		c.fail(ErrMalformed, "%s contradicts the other fields", name)
	}
}

// omitted codes Vote.Omitted as a ballot without an entry.
func (c *coder) omitted(v *paxos.Vote) {
	c.implied(&v.Omitted, v.Entry == nil && !v.Ballot.IsZero(), "Vote.Omitted")
}

// untagged encodes the types that use the tag of another type.
func (c *coder) untagged(b paxos.Body) {
	switch m := b.(type) {
	case paxos.Heartbeat:
		c.inspect(&paxos.Inspect{Round: c.packID(m.ID), Ties: m.Ties})
	case paxos.HeartbeatReply:
		c.inspected(&paxos.Inspected{Round: c.packID(m.ID), Tie: m.Tie})
	case paxos.Links:
		c.configPromise(&paxos.ConfigPromise{Connected: m.Members})
	default:
		c.fail(ErrMalformed, "no encoding for %T", b)
	}
}

// decodedAs returns the untagged message that a special value of another type stands for. When
// encoding, it rejects that value, because the receiver would decode another message.
func (c *coder) decodedAs(b paxos.Body) paxos.Body {
	if !c.reading {
		c.fail(ErrMalformed, "the message would be decoded as a %T", b)
	}
	return b
}

// asHeartbeat converts an Inspect without a key.
func (c *coder) asHeartbeat(m *paxos.Inspect) paxos.Body {
	return c.decodedAs(paxos.Heartbeat{ID: unpackID(m.Round), Ties: m.Ties})
}

// asHeartbeatReply converts an Inspected without a key.
func (c *coder) asHeartbeatReply(m *paxos.Inspected) paxos.Body {
	return c.decodedAs(paxos.HeartbeatReply{ID: unpackID(m.Round), Tie: m.Tie})
}

// asLinks converts a ConfigPromise without a ballot. To a node of release 0.1 that is a reply to no
// round.
func (c *coder) asLinks(m *paxos.ConfigPromise) paxos.Body {
	return c.decodedAs(paxos.Links{Members: m.Connected})
}

// A ConfirmID is one number: the group, followed by 40 bits of the time. Those last for 34 years of
// uptime.
const (
	sentBits = 40
	sentMask = 1<<sentBits - 1
)

func (c *coder) packID(id paxos.ConfirmID) uint64 {
	if id.Group >= 1<<(64-sentBits) {
		c.fail(ErrMalformed, "group %d is too high", id.Group)
	}
	return id.Group<<sentBits | uint64(id.Sent)&sentMask
}

func unpackID(n uint64) paxos.ConfirmID {
	return paxos.ConfirmID{Group: n >> sentBits, Sent: int64(n & sentMask)}
}

func (c *coder) confirmID(id *paxos.ConfirmID) {
	if c.reading {
		*id = unpackID(c.readUvarint())
	} else {
		c.write(c.packID(*id))
	}
}

// preparedEntry codes the ballot and the entry of a Prepare. Suspects is an entry with a zero
// ballot; the real ballot is the entry's rev. A member of release 0.1 rejects the zero ballot, so
// it never votes without sharing the suspicion.
func (c *coder) preparedEntry(m *paxos.Prepare) {
	b := m.Ballot
	if m.Suspects {
		if m.Entry == nil || m.Entry.Rev != b {
			c.fail(ErrMalformed, "Prepare.Suspects needs an entry whose rev is the ballot")
		}
		b = paxos.Ballot{}
	}
	c.ballot(&b)
	optional(c, &m.Entry, (*coder).entry)
	c.implied(&m.Suspects, b.IsZero() && m.Entry != nil, "Prepare.Suspects")
	switch {
	case !c.reading:
	case m.Suspects:
		m.Ballot = m.Entry.Rev
	default:
		m.Ballot = b
	}
}

// rejectedBallot codes the ballot of a Nack. Unsupported is the zero ballot of Prepare.Suspects,
// which release 0.1 echoes.
func (c *coder) rejectedBallot(m *paxos.Nack) {
	c.ballot(&m.Ballot)
	c.implied(&m.Unsupported, m.Ballot.IsZero(), "Nack.Unsupported")
}

// helloConfig codes Config and Refused of a Hello. The refused names are the seats of a
// configuration with epoch 0, which release 0.1 ignores.
func (c *coder) helloConfig(cfg *paxos.Config, refused *[]string) {
	if c.reading {
		c.config(cfg)
		if cfg.Epoch == 0 {
			for _, s := range cfg.Seats {
				*refused = append(*refused, s.Node.Name)
			}
			cfg.Seats = nil
		}
		return
	}
	if cfg.Epoch == 0 && len(cfg.Seats) > 0 || cfg.Epoch > 0 && len(*refused) > 0 {
		c.fail(ErrMalformed, "a Hello of epoch %d with %d seats and %d refused nodes", cfg.Epoch, len(cfg.Seats), len(*refused))
		return
	}
	encoded := *cfg
	for _, name := range *refused {
		encoded.Seats = append(encoded.Seats, paxos.Seat{Node: paxos.NodeID{Name: name}})
	}
	c.config(&encoded)
}

// requestCursor codes the cursor of an inventory request, also where a reply repeats it. Ordered is
// an After that belongs to another slot than Slot, and Seq then carries Bytes.
//
// An ordered cursor whose After happens to be in Slot is therefore decoded as a plain one. The
// member then lists by slot, as those of release 0.1 always do.
func (c *coder) requestCursor(r *paxos.Cursor) {
	if !c.reading {
		plain := plainCursor(*r)
		c.cursor(&plain)
		return
	}
	c.cursor(r)
	if r.Slot < paxos.Slots && r.After != "" && paxos.SlotOf(r.After) != r.Slot {
		r.Ordered, r.Bytes, r.Seq = true, r.Seq, 0
	}
}

// plainCursor returns r as it is on the wire.
func plainCursor(r paxos.Cursor) paxos.Cursor {
	if r.Ordered {
		return paxos.Cursor{Log: r.Log, Seq: r.Bytes, Slot: r.Slot, After: r.After}
	}
	return r
}

// nextCursor codes Next, EndGroup and Until of an Inventory. An ordered reply has EndGroup in Seq
// and Until in After. A reply by slot echoes Bytes in Seq instead, which is far above the number of
// slots.
func (c *coder) nextCursor(m *paxos.Inventory) {
	next := plainCursor(m.Next)
	if m.EndGroup != 0 {
		next.Seq, next.After = uint64(m.EndGroup), m.Until
	}
	c.cursor(&next)
	switch {
	case !c.reading:
	case m.From.Ordered && next.Log == m.From.Log && next.Slot == m.From.Slot && next.Seq > 0 && next.Seq <= paxos.Slots:
		m.Next, m.EndGroup, m.Until = m.From, int(next.Seq), next.After
	default:
		m.Next = next
	}
}

// floor codes Floor and Reserved of a SlotState. Reserved is a floor without a proposer.
//
// A member of release 0.1 stores that as an ordinary floor, so it may still be in the data
// directory after an upgrade. Such a Floor is written as it is, and the receiver correctly decodes
// it as Reserved.
func (c *coder) floor(s *paxos.SlotState) {
	switch {
	case c.reading:
		c.ballot(&s.Floor)
		if s.Floor.Proposer.IsZero() {
			s.Floor, s.Reserved = paxos.Ballot{}, s.Floor.Counter
		}
	case s.Reserved == 0:
		c.ballot(&s.Floor)
	case s.Floor.IsZero():
		c.ballot(&paxos.Ballot{Counter: s.Reserved})
	default:
		c.fail(ErrMalformed, "slot %d has both a floor and a reservation", s.Slot)
	}
}
