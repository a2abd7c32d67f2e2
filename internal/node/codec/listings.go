package codec

import (
	"math"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// listingMessage continues extension for the types of paxos.CapPrefix and paxos.CapSurvey.
func (c *coder) listingMessage(b paxos.Body) paxos.Body {
	switch m := b.(type) {
	case paxos.PrefixRequest:
		c.head(120)
		c.inventoryRequest(&m.Request)
		list(c, (*[]string)(&m.Paths), minKeyBytes, (*coder).text)
		return result(c, &m)
	case paxos.RangeRequest:
		c.head(121)
		c.rangeRequest(&m)
		return result(c, &m)
	case paxos.Range:
		c.head(122)
		c.keyRange(&m)
		return result(c, &m)
	case paxos.Survey:
		c.head(tagOf(123, 125, m.AllowsStubs))
		c.uvarint(&m.Round)
		list(c, &m.Keys, minKeyBytes, (*coder).transientKey)
		c.rangeRequest(&m.Range)
		c.bool(&m.WithEntries)
		return result(c, &m)
	case paxos.Surveyed:
		c.head(124)
		c.uvarint(&m.Round)
		c.keyRange(&m.Range)
		list(c, &m.Votes, minBriefVoteBytes, (*coder).briefVote)
		return result(c, &m)
	}
	return c.countMessage(b)
}

func (c *coder) rangeRequest(m *paxos.RangeRequest) {
	c.uvarint(&m.Round)
	c.key(&m.Prefix)
	c.text(&m.Path)
	c.key(&m.After)
	c.within(&m.Limit, math.MaxInt)
}

func (c *coder) keyRange(m *paxos.Range) {
	c.uvarint(&m.Round)
	c.bool(&m.Indexed)
	list(c, &m.Keys, minKeyBytes, (*coder).transientKey)
	c.bool(&m.More)
}

const minBriefVoteBytes = 1 + minBallotBytes + 1

func (c *coder) briefVote(v *paxos.BriefVote) {
	c.voteKind(&v.Kind)
	c.ballot(&v.Ballot)
	optional(c, &v.Entry, (*coder).entryOrStub)
}
