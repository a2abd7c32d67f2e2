package sim

import "github.com/paxoskv/paxoskv/internal/paxos"

// quietPeriod is how long an idle cluster must send nothing, in simulated milliseconds. It is
// longer than any cycle of background work: two sweeps, and the delay before a collect or the
// recheck of an erasure.
const quietPeriod = 400

// work is a message that an idle cluster would not send, with the time at which it was sent.
type work struct {
	message paxos.Envelope
	at      int64
}

// recordWork records a message, even one that a node sends to itself, unless it belongs to the
// periodic requests of watches, holders, anti-entropy and spares with records. Their number does
// not depend on the stored keys.
func (w *world) recordWork(e paxos.Envelope) {
	switch e.Body.(type) {
	case paxos.InventoryRequest, paxos.Inventory, paxos.Heartbeat, paxos.HeartbeatReply, paxos.Confirm, paxos.Confirmed:
	case paxos.PrefixRequest, paxos.RangeRequest, paxos.Range, paxos.CountRequest, paxos.Counted, paxos.SummaryRequest, paxos.Summary:
	case paxos.IntactRequest:
	default:
		w.lastWork = work{e, w.now}
	}
}

// requireQuiet checks that a healed cluster without clients stops sending messages, although its
// sweeps continue, and that its nodes then store no garbage.
func (w *world) requireQuiet() {
	var undone reason
	quiet := func() bool {
		if w.now-w.lastWork.at < quietPeriod {
			undone = nil
			return false
		}
		undone = w.garbage()
		return undone == nil
	}
	switch {
	case w.await(progressTimeout, quiet):
	case undone != nil:
		w.fail("garbage in an idle cluster", "%s", undone())
	default:
		e := w.lastWork.message
		w.fail("an idle cluster is not quiet", "%s still sends %T%+v to %s", e.From, e.Body, e.Body, e.To)
	}
}

// garbage describes an unfinished erasure or a record that does not belong to a live key, or
// returns nil. A member may lack the record of a live key, or store an earlier entry in it.
func (w *world) garbage() reason {
	for _, h := range w.hosts {
		l := h.running
		if l.n.Erasing() > 0 { // a resend can take longer than quietPeriod after slow replies
			return because("%s still runs an erasure", l.id)
		}
		if l.awaitsRepairs() {
			continue
		}
		promises, _ := l.n.Acceptor.Overhead()
		if promises > 0 {
			return because("%s stores %d promises without an entry", l.id, promises)
		}
		if n := l.n.Acceptor.ProvisionalVotes(); n > 0 {
			return because("%s stores %d provisional votes", l.id, n)
		}
		for _, k := range w.storedKeys() {
			if e := l.n.Acceptor.Entry(k); e != nil && !l.mayKeep(k, e) {
				return because("%s stores %s of key %s", l.id, e, k)
			}
		}
	}
	return w.unfinishedSurvey()
}

// mayKeep reports whether an idle node may keep the entry e.
func (l *incarnation) mayKeep(k paxos.Key, e *paxos.Entry) bool {
	if !e.Live() || e.IsIntent() {
		return false
	}
	at := chainOf{l.config.Cluster, k}
	if last := l.w.witness.last(at); last != nil && last.entry.Live() {
		return true
	}
	// A node that stops cannot settle its writes. Their outcome stays open until the next round on
	// the key.
	return !l.w.witness.revChosen(at, e.Rev) && l.w.witness.incarnationOf(e.Rev.Proposer).dead
}
