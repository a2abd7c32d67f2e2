package machine

import "github.com/paxoskv/paxoskv/internal/paxos"

// clock derives a monotonic time from the wall clock, which may jump. Both are in milliseconds. The
// monotonic time advances by the interval between two inputs, up to maxClockStep: a longer interval
// means that the clock jumped or the process was paused, and the node received nothing meanwhile.
type clock struct{ now, monotonic int64 }

// maxClockStep is the most that the monotonic time advances between two inputs, in milliseconds.
const maxClockStep = 1000

// tick advances the clock to the wall time now.
func (c *clock) tick(now int64) {
	if c.now != 0 {
		c.monotonic += min(max(now-c.now, 0), maxClockStep)
	}
	c.now = now
}

// armedTimer is a proposer's timer with the monotonic time at which it fires. A stale timer has no
// effect.
type armedTimer struct {
	at    int64
	timer paxos.Timer
}

// Before orders timers by the time at which they fire.
func (d *armedTimer) Before(o *armedTimer) bool { return d.at < o.at }

// memberTickInterval returns the interval of Member.Tick in milliseconds. It is longer while the
// member is idle, because each tick wakes the process.
func (n *Node) memberTickInterval() int64 {
	if n.idle {
		return n.timing.HelloInterval
	}
	return n.timing.HelloInterval / 4
}

// Tick runs the work that is due. Call it after the delay that Next returns; a later call is safe.
func (n *Node) Tick(now int64, out *paxos.Output) {
	n.begin(now, out)
	n.checkStall(out)
	n.checkParked(out)
	n.checkFetches(out)
	n.retryRepairs()
	if n.clock.monotonic-n.lastMemberTick >= n.memberTickInterval() {
		n.lastMemberTick = n.clock.monotonic
		n.runMember(out, func(w *paxos.Output) { n.Member.Tick(n.clock.monotonic, w) })
		n.idle = n.Member.Idle()
		n.drain(out)
	} else if n.Member.ReplicationDue() <= n.clock.monotonic {
		n.runMember(out, func(*paxos.Output) {})
		n.drain(out)
	}
	if left, any := n.Acceptor.Ties.UntilDeadline(now); any && left == 0 {
		n.Acceptor.Ties.Expire(now)
		n.drain(out)
	}
	for len(n.timers) > 0 && n.timers[0].at <= n.clock.monotonic {
		t := n.timers.Pop().timer
		n.runVolatile(out, func(w *paxos.Output) { n.fire(t, w) })
		n.drain(out)
	}
	n.runBackground(out)
	if n.observer != nil && n.observer.Due() <= n.clock.monotonic {
		n.notifyObserver(Observer.Tick, out)
		n.drain(out)
	}
	if n.proposer.NextCheck() > n.clock.monotonic {
		return
	}
	n.runVolatile(out, func(w *paxos.Output) { n.proposer.FallBack(false, w) })
	n.drain(out)
	for t, any := n.proposer.Overdue(); any; t, any = n.proposer.Overdue() {
		if rest := n.timing.Delays.Resend - n.timing.Delays.RelayAfter; rest > 0 && !n.rerouteUnanswered(&t) {
			n.timers.Push(armedTimer{at: n.clock.monotonic + rest, timer: t})
			continue
		}
		n.runVolatile(out, func(w *paxos.Output) { n.fire(t, w) })
		n.drain(out)
	}
}

// Next returns the number of milliseconds until Tick has work.
func (n *Node) Next() int64 {
	at := min(n.lastMemberTick+n.memberTickInterval(), n.Member.ReplicationDue())
	if len(n.timers) > 0 {
		at = min(at, n.timers[0].at)
	}
	if n.observer != nil {
		at = min(at, n.observer.Due())
	}
	at = min(at, n.backgroundDue(), n.stallDue(), n.parking.due(), n.fetches.due(), n.repairs.due(), n.proposer.NextCheck()) - n.clock.monotonic
	if left, any := n.Acceptor.Ties.UntilDeadline(n.clock.now); any {
		at = min(at, left)
	}
	return max(at, 0)
}

// fire passes a timer to the proposer. It drops the timer of a tombstone that another node has
// collected meanwhile.
func (n *Node) fire(t paxos.Timer, out *paxos.Output) {
	if t.Kind == paxos.TimerCollect && !n.Acceptor.HoldsTombstone(t.Key) {
		n.proposer.CancelCollect(t)
		return
	}
	n.rerouteUnanswered(&t)
	n.proposer.Fire(t, out)
}

// rerouteUnanswered tries another route to each member that has not replied to the timer's request
// and whose connection seems unresponsive. It reports whether the request can now be resent through
// a relay.
func (n *Node) rerouteUnanswered(t *paxos.Timer) (helps bool) {
	unanswered, unresponsive, direct := n.proposer.Unanswered(t)
	for _, m := range unresponsive {
		n.Member.OnReplyOverdue(n.clock.monotonic, n.proposer.ReplyTimeout(), m, unanswered)
		helps = helps || n.Member.Relays().Has(m.Name) && !direct
	}
	return helps
}
