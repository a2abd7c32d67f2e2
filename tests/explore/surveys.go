package explore

import "github.com/paxoskv/paxoskv/internal/paxos"

// A survey is a query, so it needs no steps of its own: wherever a model gives the replies of some
// acceptors to a get, it also gives them to a survey, and checks both results.

// newSurvey starts a survey of the key on a real proposer.
func newSurvey(cfg *paxos.Config) *driver {
	return newDriver(cfg, paxos.Request{Kind: paxos.SurveyKeys, Survey: &paxos.Survey{Keys: []paxos.Key{key}}})
}

// finding returns the result of a survey for its first key, if it has decided that key.
func (d *driver) finding() (paxos.Result, bool) {
	r, _ := d.result()
	if r.Findings == nil {
		return paxos.Result{}, false
	}
	return r.Findings.Results[0], r.Findings.Results[0].Kind != 0
}

// runSurvey is runGet for a survey. The replies summarize the answers.
func runSurvey(cfg *paxos.Config, answers ...*paxos.Answer) (paxos.Result, bool) {
	d := newSurvey(cfg)
	q, _, _ := last[paxos.Survey](d)
	for i, a := range answers {
		if a != nil {
			reply := paxos.Surveyed{Round: q.Round, Votes: []paxos.BriefVote{a.Brief()}}
			if a.Vote.Entry.IsLost() {
				reply.Votes[0].Entry = nil // as an acceptor does
			}
			d.deliver(i, reply)
			d.deliver(i, reply)
		}
	}
	return d.finding()
}

// survey returns the result of a survey of some real acceptors, or zero. As in a cluster, only one
// of them is asked for entries.
func (c *wideCore) survey(some acceptorSet) paxos.Result {
	return memoized(c.surveys, some, func() paxos.Result {
		d := newSurvey(c.cfg(some.config))
		q, _, _ := last[paxos.Survey](d)
		members := d.cfg.Members()
		for _, state := range some.acceptors {
			if state != 0 {
				d.receive(members[0], c.request(some.config, state, q))
				members, q.WithEntries = members[1:], false
			}
		}
		r, _ := d.finding()
		return r
	})
}
