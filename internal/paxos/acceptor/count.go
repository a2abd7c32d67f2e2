package acceptor

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// maxCountedKeyBytes bounds the keys in a paxos.Counted.
const maxCountedKeyBytes = 1 << 20

// Count returns the reply to a count. It covers whole slots, as many as have about inventoryScan
// records to examine.
func (a *Acceptor) Count(now int64, cfg *paxos.Config, q paxos.CountRequest) paxos.Counted {
	c := counting{acceptor: a, now: now, cfg: cfg, request: q, path: paxos.ParsePath(q.Path)}
	c.reply = paxos.Counted{Round: q.Round, End: q.From}
	some := selection{prefix: q.Prefix}
	if q.Path != "" {
		some.paths = paxos.Paths{q.Path}
	}
	candidates := a.candidatesOf(some)
	for scanned := 0; c.reply.End < q.End && scanned < inventoryScan; c.reply.End++ {
		slot := c.reply.End
		if !c.wantsSlot(slot) {
			continue
		}
		before, records := c.reply, candidates(slot)
		c.addSlot(a.records[slot%groups], records)
		if c.keyBytes > maxCountedKeyBytes {
			return before
		}
		scanned += len(records)
	}
	return c.reply
}

// counting assembles the reply to one request.
type counting struct {
	acceptor *Acceptor
	now      int64
	cfg      *paxos.Config
	request  paxos.CountRequest
	path     paxos.Path

	reply    paxos.Counted
	keyBytes int
	memory   containers.StringArena
}

// wantsSlot reports whether the request concerns a part of a slot.
func (c *counting) wantsSlot(slot int) bool {
	listed := c.request.Listed
	i, _ := slices.BinarySearch(listed, slot*paxos.PartsPerSlot)
	return len(listed) == 0 || i < len(listed) && listed[i]/paxos.PartsPerSlot == slot
}

// addSlot adds records of one slot, which belongs to the group g.
func (c *counting) addSlot(g *records, candidates []hashedRef) {
	lists := len(c.request.Listed) > 0
	if lists {
		candidates = slices.DeleteFunc(candidates, c.isUnlisted)
	}
	var parts [paxos.PartsPerSlot]paxos.PartSummary
	for _, x := range g.withPrefix(candidates, c.request.Prefix) {
		if !c.selects(g, x.at) {
			continue
		}
		if lists || c.isTied(g, x.at) {
			key := g.keyOf(x.at, &c.memory)
			c.reply.Keys, c.keyBytes = append(c.reply.Keys, key), c.keyBytes+sizeOf(key)
		}
		if !lists {
			c.addVote(&parts[paxos.PartOf(x.hash)%paxos.PartsPerSlot], g, x)
		}
	}
	for _, s := range parts {
		if s.Kind != paxos.NoVote {
			c.reply.Parts = append(c.reply.Parts, s)
		}
	}
}

func (c *counting) isUnlisted(x hashedRef) bool {
	_, found := slices.BinarySearch(c.request.Listed, paxos.PartOf(x.hash))
	return !found
}

// selects reports whether the request concerns a record of its bucket.
func (c *counting) selects(g *records, at ref) bool {
	q := &c.request
	if q.Path == "" && !q.OnlyText {
		return true
	}
	path := paxos.PathOf(string(g.keyOf(at, &c.memory)[len(q.Prefix):]))
	return path.HasPrefix(c.path) && (!q.OnlyText || path.IsText())
}

// isTied reports whether the entry of a record has a tie that the request asks for.
func (c *counting) isTied(g *records, at ref) bool {
	if c.request.TiedTo == "" || at&isOpen == 0 {
		return false
	}
	e := g.open.get(at).held.Entry
	return e.Live() && slices.ContainsFunc(e.Ties, func(tie paxos.Tie) bool {
		return tie.Kind == paxos.TieKey && hasPrefix(paxos.Key(tie.Subject), c.request.TiedTo)
	})
}

// addVote adds the vote of a record, if it has one, to the summary of its part.
func (c *counting) addVote(s *paxos.PartSummary, g *records, x hashedRef) {
	vote, isLive := c.voteOf(g, x.at)
	s.Part, s.Kind = paxos.PartOf(x.hash), max(s.Kind, vote.Kind)
	if vote.Kind == paxos.ClearVote {
		s.Digest.Add(paxos.DigestOf(x.hash, vote.Ballot))
	}
	if isLive {
		s.Live++
	}
}

// voteOf returns the vote of a record as a survey does. The vote is also unclear if the node would
// not take the result of that survey.
func (c *counting) voteOf(g *records, at ref) (vote paxos.BriefVote, isLive bool) {
	if at&isOpen == 0 { // a packed entry is live, and no tie of it can end
		held := g.held(at-1, false)
		if !isOwn(c.cfg, held) {
			return paxos.BriefVote{Kind: paxos.UnclearVote}, true
		}
		return paxos.BriefVote{Kind: paxos.ClearVote, Ballot: held.Ballot}, true
	}
	answer := paxos.Answer{Vote: c.acceptor.report(c.now, c.cfg, g.open.get(at))}
	vote, e := answer.Brief(), answer.Vote.Entry
	if vote.Kind == paxos.ClearVote && (e.IsIntent() || slices.ContainsFunc(e.Ties, c.isOtherGeneration)) {
		vote.Kind = paxos.UnclearVote
	}
	return vote, e.Live()
}

func (c *counting) isOtherGeneration(tie paxos.Tie) bool {
	return tie.Kind == paxos.TieKey && tie.Subject == string(c.request.GenerationKey) && tie.Rev != c.request.Generation
}
