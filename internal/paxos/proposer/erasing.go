package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// An erasure needs the suspicions of a quorum in one round, but members differ slightly in their
// clocks and connections. So, unlike a get or a put, an erasure waits for replies beyond the first
// quorum if that quorum has too few suspicions, and it retries if a deadline has only just passed.

// deadlineRetryWindow is how long after a deadline this node retries the erasure, in milliseconds.
// After that the other nodes take over: see paxos.Delays.Erase.
const deadlineRetryWindow = 100

// awaitsMoreSuspicions reports whether o is an erasure with too few suspicions that reachable
// members could still complete to a quorum.
func (p *Proposer) awaitsMoreSuspicions(o *op, suspects int) bool {
	return o.req.Kind == paxos.Erase && p.couldComplete(suspects, o.unanswered())
}

// missedSuspicions reports whether o is an erasure whose inspection found too few suspicions,
// although the promises that it had not waited for could have completed a quorum. A round ignores
// promises once it inspects, so the erasure runs another that waits for them. The first does not
// wait, because a silent member would then delay most erasures.
func (p *Proposer) missedSuspicions(o *op, v view) bool {
	return o.req.Kind == paxos.Erase && o.phase == inspecting && o.inspection.tie == 0 && !o.inspection.awaitsAllPromises && !v.erasable &&
		p.couldComplete(v.suspects, o.promises.Unanswered())
}

// couldComplete reports whether the suspicions are fewer than a quorum, and would be one with those
// of the reachable members among pending.
func (p *Proposer) couldComplete(suspects int, pending []paxos.NodeID) bool {
	return suspects < p.cfg.Quorum() && suspects+p.countReached(pending) >= p.cfg.Quorum()
}

func (p *Proposer) countReached(members []paxos.NodeID) (n int) {
	for _, m := range members {
		if slices.Contains(p.reached, m) {
			n++
		}
	}
	return n
}

// onEntryStillLive continues an erasure whose query found the live entry e without enough
// suspicions. The erasure waits for more replies, starts a round, retries after a backoff, or
// finishes.
func (p *Proposer) onEntryStillLive(o *op, e *paxos.Entry, out *paxos.Output) {
	suspects, without := 0, 0
	o.read.answers.Each(func(_ paxos.NodeID, a *paxos.Answer) {
		switch {
		case !holdsEntry(a.Vote, e):
			without++
		case a.Vote.Tie == paxos.Suspect:
			suspects++
		}
	})
	late, just := justPassed(p.now-p.ahead, e)
	switch {
	case !e.Covers(o.req.Rev):
		p.finish(o, paxos.Result{Kind: paxos.Done}, out)
		return
	case p.awaitsMoreSuspicions(o, suspects+without):
		return
	case suspects > 0 && suspects+without >= p.cfg.Quorum():
		p.startRound(o, out) // only a round asks members about the ties of an entry that they do not store
		return
	case !just:
		p.finish(o, paxos.Result{Kind: paxos.Done}, out)
		return
	}
	p.cancelRequest(o)
	attempt := 1
	for ; late >= 4; late /= 2 { // as if the backoff had doubled since the deadline
		attempt++
	}
	p.backOff(o, awaitingDeadline, attempt, out)
}

// justPassed reports whether a deadline of e has just passed, and by how many milliseconds. The
// other clocks are not known exactly, so a deadline slightly in the future also counts.
func justPassed(now int64, e *paxos.Entry) (late int64, just bool) {
	for _, g := range e.Ties {
		if late = now - g.Deadline; g.Kind == paxos.TieTime && late > -deadlineRetryWindow/10 && late < deadlineRetryWindow {
			return late, true
		}
	}
	return 0, false
}

// awaitsMoreAnswers reports whether o is an erasure that waits for more replies to its query.
func (p *Proposer) awaitsMoreAnswers(o *op) bool {
	r, _ := read(p.cfg.Quorum(), &o.read.answers)
	return o.req.Kind == paxos.Erase && r == readEntry
}
