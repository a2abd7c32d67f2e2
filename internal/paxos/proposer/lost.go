package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A member that cannot obtain the value of its vote reports a lost entry. That entry may be chosen,
// so it never counts as absent. A round that needs the value waits for the other members, which may
// have the value or form a quorum without that entry. See "Damage" in docs/internals/protocol.md.

// maxLostResends is the number of timeouts after which such a round continues without the members
// that do not reply.
const maxLostResends = 5

// recoverValue returns a lost entry with its value if a promise has that, or if o has proposed it.
func (o *op) recoverValue(lost *paxos.Entry) *paxos.Entry {
	e := lost
	o.promises.Each(func(_ paxos.NodeID, m *paxos.Promise) {
		if holdsEntry(m.Vote, lost) && !m.Vote.Entry.IsStub() {
			e = m.Vote.Entry
		}
	})
	if e.IsLost() && o.hasProposed(lost.Rev) {
		return lost.WithValue(o.req.Value)
	}
	return e
}

// lostPromisers returns the members whose promises have a lost entry that recoverValue cannot
// complete.
func (o *op) lostPromisers() (members []paxos.NodeID) {
	o.promises.Each(func(from paxos.NodeID, m *paxos.Promise) {
		if m.Vote.Entry.IsLost() && o.recoverValue(m.Vote.Entry).IsLost() {
			members = append(members, from)
		}
	})
	return members
}

// avoidLost handles a quorum of promises whose latest entry is lost, and reports whether the round
// continues now. If the other promises are a quorum, it withdraws those with a lost entry, as if
// they had not arrived.
func (p *Proposer) avoidLost(o *op, out *paxos.Output) (continues bool) {
	switch lost := o.lostPromisers(); {
	case o.promises.Count()-len(lost) >= p.cfg.Quorum():
		for _, member := range lost {
			o.promises.Withdraw(member)
		}
		return true
	case o.promises.Refused(): // that member may have the value
		p.lose(o, out)
		return false
	}
	return o.resends >= maxLostResends || p.countReached(o.promises.Unanswered()) == 0
}

// isUnavoidable reports whether no quorum can decide without a lost entry, given that avoidLost has
// not withdrawn the promises of cur. Until every member has replied, only those count, because a
// missing member may have the value of any other entry.
func (p *Proposer) isUnavoidable(o *op, cur *paxos.Entry) bool {
	lost := o.lostPromisers()
	if o.promises.Count() < len(p.members) {
		lost = slices.DeleteFunc(lost, func(member paxos.NodeID) bool { return !holdsEntry(o.promises.Of(member).Vote, cur) })
	}
	return len(lost) >= p.cfg.MinIntersecting()
}

// stopsAwaitingValue reports whether a round in phase 1 has just waited long enough in avoidLost.
func (o *op) stopsAwaitingValue() bool {
	return o.needsValue && o.resends == maxLostResends && o.promises.Outcome() == paxos.Reached
}

// continueWithoutValue handles a decision that lacks the value of cur, and reports whether the
// round goes on to re-accept cur as a lost entry. It does so only if that is unavoidable.
// Otherwise cur may never have been chosen, and would overwrite the intact entry that is.
func (p *Proposer) continueWithoutValue(o *op, cur *paxos.Entry, out *paxos.Output) bool {
	if !o.needsValue || !cur.IsLost() {
		p.retryWithValue(o, out)
		return false
	}
	failure := paxos.Result{Kind: paxos.Damaged, Entry: cur}
	if o.keepsPermanent(cur, o.plan) {
		failure.OlderNode = p.olderNode()
	}
	mayBeOwn := o.req.Earlier.Contains(cur.Rev)
	if o.plan.propose != cur || !p.isUnavoidable(o, cur) || mayBeOwn || o.req.Kind == paxos.Reaccept {
		failure.Sent = mayBeOwn || o.plan.propose != nil && !o.unsettled().IsZero()
		p.finish(o, failure, out)
		return false
	}
	if !o.mayReturn(o.plan.result.Entry) || o.keepsPermanent(cur, o.plan) {
		o.plan.result = failure
	}
	return true
}

// keepsPermanent reports whether o is a delete of the permanent entry cur, and d refuses it. That
// is right only if the value of cur is not lost.
func (o *op) keepsPermanent(cur *paxos.Entry, d decision) bool {
	return o.req.Kind == paxos.Delete && cur.Rev == o.req.Rev && isPermanentFor(&o.req, cur) && d.result.Kind != paxos.NotFound
}

// isPermanentFor reports whether r must treat the live entry that it names as permanent.
func isPermanentFor(r *paxos.Request, e *paxos.Entry) bool { return len(e.Ties) == 0 || r.Permanent }

// olderNode returns the name of a connected node that no member asks for values, or "".
func (p *Proposer) olderNode() string { return p.local.FindOlderNode(paxos.CapDamage) }

// maxReaccepts is the number of running Reaccept operations from which MayReaccept is false.
const maxReaccepts = 32

// MayReaccept reports whether few enough Reaccept operations are running.
func (p *Proposer) MayReaccept() bool { return p.background.reaccepting.running < maxReaccepts }

// Reaccept starts a background paxos.Reaccept of a key, unless one is running.
func (p *Proposer) Reaccept(key paxos.Key, out *paxos.Output) {
	if r := (paxos.Request{Kind: paxos.Reaccept, Key: key}); p.background.reaccepting.add(r) {
		p.runBackground(r, out)
	}
}
