package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// An erasure needs the suspicions of a quorum in one round, and clocks and connections are
// never quite alike. So, unlike a get or a put, it hears more than the first quorum if that
// does not suffice, and it tries again where a deadline has only just passed.

// deadlineRetryWindow is for how long after a deadline, in milliseconds, this node asks again and
// again. Then the other nodes begin: see Pauses.Erase.
const deadlineRetryWindow = 100

// awaitsMoreSuspicions says whether an erasure that has met some suspicions waits for other members,
// which may complete a quorum of them.
func (p *Proposer) awaitsMoreSuspicions(o *op, suspects int) bool {
	if o.req.Kind != paxos.Erase {
		return false
	}
	pending := 0
	for _, n := range o.unanswered() {
		if slices.Contains(p.reached, n) {
			pending++
		}
	}
	return suspects < p.cfg.Quorum() && suspects+pending >= p.cfg.Quorum()
}

// onEntryStillLive is what an erasure does if the members that answered hold an entry that is not
// down.
func (p *Proposer) onEntryStillLive(o *op, e *paxos.Entry, out *paxos.Output) {
	suspects, without := 0, 0
	o.answers.Each(func(_ paxos.NodeID, a *paxos.Answer) {
		switch {
		case !holdsEntry(a.Vote, e):
			without++
		case a.Vote.Tie == paxos.Suspect:
			suspects++
		}
	})
	late, just := justPassed(p.now-p.ahead, e)
	switch {
	case e.Rev != o.req.Rev:
		p.finish(o, paxos.Result{Kind: paxos.Done}, out)
		return
	case p.awaitsMoreSuspicions(o, suspects+without):
		return
	case suspects > 0 && suspects+without >= p.cfg.Quorum():
		p.startRound(o, out) // only in a round are members asked about ties of what they do not hold
		return
	case !just:
		p.finish(o, paxos.Result{Kind: paxos.Done}, out)
		return
	}
	p.cancelRequest(o)
	o.phase = waiting
	attempt := 1
	for ; late >= 4; late /= 2 { // as if each pause had been twice the one before
		attempt++
	}
	p.backOff(o, attempt, out)
}

// justPassed says whether a deadline of e passed a moment ago, and how long. As the other
// clocks are not known exactly, it may also be just ahead.
func justPassed(now int64, e *paxos.Entry) (late int64, just bool) {
	for _, g := range e.Ties {
		if late = now - g.Deadline; g.Kind == paxos.TieTime && late > -deadlineRetryWindow/10 && late < deadlineRetryWindow {
			return late, true
		}
	}
	return 0, false
}

// awaitsMoreAnswers says whether an erasure waits for more answers to its query.
func (p *Proposer) awaitsMoreAnswers(o *op) bool {
	r, _ := read(p.cfg.Quorum(), &o.answers)
	return o.req.Kind == paxos.Erase && r == readEntry
}
