package codec

import (
	"math"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file codes what needs paxos.CapProvisional. Prepare.Provisional and Promise.Voted take no
// bytes: they select the tag.

func (c *coder) provisionalPrepare(m *paxos.Prepare) {
	c.head(tagOf(96, 100, m.AllowsStub))
	c.key(&m.Key)
	c.ballot(&m.Ballot)
	required(c, &m.Entry, (*coder).entry)
	c.ballot(&m.Over)
	c.bool(&m.Suspects)
}

// Flags of a vote or a record. Without a provisional vote, the byte is the bool Own.
const (
	isOwn          = 1 << iota
	hasProvisional // the provisional vote follows
)

func (c *coder) ownAndProvisional(own *bool, v **paxos.ProvisionalVote) {
	is := byte(0)
	if *own {
		is |= isOwn
	}
	if *v != nil {
		is |= hasProvisional
	}
	c.byte(&is)
	if is > isOwn|hasProvisional {
		c.fail(ErrMalformed, "invalid vote flags %d", is)
	}
	if c.reading {
		*own = is&isOwn != 0
	}
	if is&hasProvisional != 0 {
		required(c, v, (*coder).provisionalVote)
	}
}

func (c *coder) provisionalVote(v *paxos.ProvisionalVote) {
	required(c, &v.Entry, (*coder).entry)
	c.within(&v.Need, math.MaxInt)
	c.tieState(&v.Tie)
}
