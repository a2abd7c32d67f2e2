package codec

import "github.com/paxoskv/paxoskv/internal/paxos"

// Some fields and message types predate the capability exchange, and have no bytes or tag of their own. They are
// encoded as special values of other fields, which nodes of 9fe3901 ignore, echo or reject harmlessly. Nodes of c78995d
// send and expect these encodings, so they cannot change within version 2. testdata/v2-compat.golden pins them.
//
// Do not add to this file: a new meaning needs a new message type and a capability.

// Flags in the top bits of a Round. Every version echoes the whole number in its reply.
const (
	// optionBit is BallotOnly in a Query and an Answer, MayWait in an InventoryRequest, and WaitDeclined in
	// an Inventory. So a node that only echoes it declines to wait.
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
