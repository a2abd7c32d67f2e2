package codec

import (
	"math"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const minPartSummaryBytes = 1 + 1 + 1 + digestBytes

// countMessage continues extension for the types of paxos.CapCount.
func (c *coder) countMessage(b paxos.Body) paxos.Body {
	switch m := b.(type) {
	case paxos.CountRequest:
		c.head(74)
		c.uvarint(&m.Round)
		c.key(&m.Prefix)
		c.text(&m.Path)
		c.within(&m.From, paxos.Slots)
		c.within(&m.End, paxos.Slots)
		c.bool(&m.OnlyText)
		c.key(&m.GenerationKey)
		c.ballot(&m.Generation)
		c.key(&m.TiedTo)
		list(c, &m.Listed, 1, (*coder).part)
		return result(c, &m)
	case paxos.Counted:
		c.head(75)
		c.uvarint(&m.Round)
		c.within(&m.End, paxos.Slots)
		list(c, &m.Parts, minPartSummaryBytes, (*coder).partSummary)
		list(c, &m.Keys, minKeyBytes, (*coder).transientKey)
		return result(c, &m)
	}
	return c.transferMessage(b)
}

func (c *coder) part(number *int) { c.within(number, paxos.Slots*paxos.PartsPerSlot-1) }

func (c *coder) partSummary(s *paxos.PartSummary) {
	c.part(&s.Part)
	c.voteKind(&s.Kind)
	c.within(&s.Live, math.MaxInt)
	c.digest(&s.Digest)
}

func (c *coder) voteKind(kind *paxos.VoteKind) {
	c.byte((*byte)(kind))
	if *kind > paxos.ErasableVote {
		c.fail(ErrMalformed, "invalid vote kind %d", *kind)
	}
}
