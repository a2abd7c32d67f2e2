package acceptor

import "github.com/paxoskv/paxoskv/internal/paxos"

// Survey returns the reply to a survey: a summary of the Answer for each key. It promises nothing.
func (a *Acceptor) Survey(now int64, cfg *paxos.Config, q paxos.Survey) paxos.Surveyed {
	reply, keys := paxos.Surveyed{Round: q.Round}, q.Keys
	if q.IsRange() {
		reply.Range = a.Range(q.Range)
		keys = reply.Range.Keys
	}
	room := 0
	if q.WithEntries {
		room = paxos.MaxSurveyBytes
	}
	reply.Votes = make([]paxos.BriefVote, len(keys))
	for i, key := range keys {
		answer := a.Answer(now, cfg, paxos.Query{Key: key, BallotOnly: room == 0})
		vote := answer.Brief()
		if weight := vote.Entry.Weight(); weight <= room {
			room -= weight
		} else {
			vote.Entry = nil
		}
		reply.Votes[i] = vote
	}
	return reply
}
