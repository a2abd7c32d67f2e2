package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A survey is a query for many keys. It never runs a round, and never waits for a quorum: it ends
// without findings instead, and its caller then reads each key with a get.

const (
	// maxDisputed is the number of keys without agreement up to which a survey ends with its first
	// quorum. Their gets cost no more than a second request.
	maxDisputed = 1
	// maxSurveyResends is how often a survey is resent before it ends without findings. Gets may
	// then succeed through relays.
	maxSurveyResends = 3
)

// surveyState is the state of a survey's pending request.
type surveyState struct {
	// replies has the members that can be asked. One that is still building its index counts as a
	// rejection.
	replies paxos.Tally[paxos.Surveyed]
	// unsettled has the sorted keys on which a change of this node could still take effect when the
	// request was sent.
	unsettled []paxos.Key
}

// surveyMembers returns the directly connected members that serve surveys.
func (p *Proposer) surveyMembers() []paxos.NodeID {
	lacks := func(m paxos.NodeID) bool { return !p.local.ServesSurveys(m.Name) }
	if !slices.ContainsFunc(p.up, lacks) {
		return p.up
	}
	return slices.DeleteFunc(slices.Clone(p.up), lacks)
}

// survey sends the request of a survey. Like a get, it starts with the nearest quorum if it can.
// Only the first of those members is asked for entries, and so are all that are asked later.
func (p *Proposer) survey(o *op, out *paxos.Output) {
	members := p.surveyMembers()
	if p.cfg.Epoch == 0 || len(members) < p.cfg.Quorum() {
		p.finishSurvey(o, nil, out)
		return
	}
	q := *o.req.Survey
	q.Round, q.WithEntries = p.counter.Draw(p.now), true
	q.AllowsStubs = o.req.WithoutValue
	o.read.survey = &surveyState{unsettled: p.Unsettled(q.Range.Prefix)}
	o.read.survey.replies.Start(members, p.cfg.Quorum())
	o.read.choice = 0
	if o.read.differs {
		p.sendRequest(o, surveying, q.Round, members, q, out)
		return
	}
	first := p.nearestQuorum(members)
	if len(first) < len(members) {
		o.read.choice = p.rtt.choice
		p.hopeful.Push(requestRef{at: p.monotonic, op: o, round: q.Round})
	}
	withoutEntries := q
	withoutEntries.WithEntries = false
	p.sendRequest(o, surveying, q.Round, first[1:], withoutEntries, out)
	o.message = q
	p.sendMessage(o, out, first[0])
}

// nearestQuorum returns the local member, if there is one, and then the members that a get queries
// first. If one of those is not among members, it returns all of them instead.
func (p *Proposer) nearestQuorum(members []paxos.NodeID) []paxos.NodeID {
	quorum := make([]paxos.NodeID, 0, len(members))
	if slices.Contains(members, p.localMember) {
		quorum = append(quorum, p.localMember)
	}
	for _, m := range p.rtt.nearest {
		if slices.Contains(members, m) {
			quorum = append(quorum, m)
		}
	}
	if len(quorum) >= p.cfg.Quorum() {
		return quorum
	}
	for _, m := range members {
		if !slices.Contains(quorum, m) {
			quorum = append(quorum, m)
		}
	}
	return quorum
}

// onSurveyed counts a reply to a survey. If the nearest quorum disagrees on several keys, as after
// a member has missed writes, the survey is repeated with all members.
func (p *Proposer) onSurveyed(o *op, from paxos.NodeID, m *paxos.Surveyed, out *paxos.Output) {
	replies := &o.read.survey.replies
	if isComplete(o.req.Survey, m) {
		replies.Yes(from, *m)
	} else {
		replies.No(from)
		p.queryRest(o, out)
	}
	switch replies.Outcome() {
	case paxos.Impossible:
		p.finishSurvey(o, nil, out)
	case paxos.Reached:
		findings, disputed := p.evaluateSurvey(o)
		switch {
		case disputed <= maxDisputed || replies.Answered():
			p.finishSurvey(o, findings, out)
		case !o.read.differs:
			o.read.differs = true
			p.rtt.rotate(o.read.choice)
			p.survey(o, out)
		}
	}
}

// isComplete reports whether a reply has a vote for each key that was requested.
func isComplete(q *paxos.Survey, m *paxos.Surveyed) bool {
	if q.IsRange() {
		return m.Range.Indexed && len(m.Votes) == len(m.Range.Keys)
	}
	return len(m.Votes) == len(q.Keys)
}

// isSurveyOver reports whether a survey whose replies are late should end instead of being resent.
func (p *Proposer) isSurveyOver(o *op) bool {
	return o.read.survey.replies.Outcome() == paxos.Reached || o.resends >= maxSurveyResends ||
		len(p.surveyMembers()) < p.cfg.Quorum()
}

// endLateSurvey ends a survey with the findings of the replies so far, if those are a quorum.
func (p *Proposer) endLateSurvey(o *op, out *paxos.Output) {
	var findings *paxos.Findings
	if o.read.survey.replies.Outcome() == paxos.Reached {
		findings, _ = p.evaluateSurvey(o)
	}
	p.finishSurvey(o, findings, out)
}

// finishSurvey ends a survey. findings is nil if no quorum has replied. A member also learns the
// entries after a dispute, because it may have missed them, and would serve their predecessors to
// stale reads.
func (p *Proposer) finishSurvey(o *op, findings *paxos.Findings, out *paxos.Output) {
	if findings != nil && (o.req.Learns || o.read.differs && !p.localMember.IsZero()) {
		for i, r := range findings.Results {
			if r.Kind == paxos.Found {
				out.Learned = append(out.Learned, paxos.Learned{Cluster: p.cfg.Cluster, Key: findings.Keys[i], Entry: r.Entry, Found: true})
			}
		}
	}
	p.finish(o, paxos.Result{Kind: paxos.Done, Findings: findings}, out)
}
