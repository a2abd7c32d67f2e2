package machine

import "github.com/paxoskv/paxoskv/internal/paxos"

// clock turns a time of day, which may jump, into a steady time for measuring pauses. The
// steady time only goes forward, by the time between two inputs. If that is more than a
// second, the clock jumped or the process was stopped, and this node heard nothing
// meanwhile.
type clock struct{ now, monotonic int64 }

// maxClockStep is the most time, in milliseconds, that counts as having passed between two
// inputs.
const maxClockStep = 1000

func (c *clock) tick(now int64) {
	if c.now != 0 {
		c.monotonic += min(max(now-c.now, 0), maxClockStep)
	}
	c.now = now
}

// armedTimer is an armed timer. If it is out of date when it fires, it does nothing.
type armedTimer struct {
	at    int64
	timer paxos.Timer
}

// Before orders timers by the time when they are due.
func (d *armedTimer) Before(o *armedTimer) bool { return d.at < o.at }

// memberTickInterval is how often the member checks what it has to do: seldom while it is idle,
// because each time wakes the program.
func (n *Node) memberTickInterval() int64 {
	if n.idle {
		return n.timing.HelloInterval
	}
	return n.timing.HelloInterval / 4
}

// Tick does what is due. Call it when Next says so; later does no harm.
func (n *Node) Tick(now int64, out *paxos.Output) {
	n.begin(now, out)
	n.checkStall(out)
	if n.clock.monotonic-n.lastMemberTick >= n.memberTickInterval() {
		n.lastMemberTick = n.clock.monotonic
		n.runReplica(out, func(w *paxos.Output) { n.Member.Tick(n.clock.monotonic, w) })
		n.idle = n.Member.Idle()
		n.refreshVoters()
		n.drain(out)
	}
	if left, any := n.Acceptor.UntilDeadline(now); any && left == 0 {
		n.Acceptor.Expire(now)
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
	n.runVolatile(out, func(w *paxos.Output) { n.proposer.QueryRest(false, w) })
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

// Next is how many milliseconds it takes until Tick has something to do.
func (n *Node) Next() int64 {
	at := n.lastMemberTick + n.memberTickInterval()
	if len(n.timers) > 0 {
		at = min(at, n.timers[0].at)
	}
	if n.observer != nil {
		at = min(at, n.observer.Due())
	}
	at = min(at, n.backgroundDue(), n.stallDue(), n.proposer.NextCheck()) - n.clock.monotonic
	if left, any := n.Acceptor.UntilDeadline(n.clock.now); any {
		at = min(at, left)
	}
	return max(at, 0)
}

// fire gives a timer to the proposer. It forgets a collect that another node has carried out
// meanwhile.
func (n *Node) fire(t paxos.Timer, out *paxos.Output) {
	if t.Kind == paxos.TimerCollect && !n.Acceptor.HoldsTombstone(t.Key) {
		n.proposer.CancelCollect(t)
		return
	}
	n.rerouteUnanswered(&t)
	n.proposer.Fire(t, out)
}

// rerouteUnanswered has messages go another way to members that owe an answer and whose connections seem to be silent. It returns
// whether that helps the operation that waits for them.
func (n *Node) rerouteUnanswered(t *paxos.Timer) (helps bool) {
	unanswered, unresponsive, direct := n.proposer.Unanswered(t)
	for _, m := range unresponsive {
		n.Member.OnReplyOverdue(n.clock.monotonic, n.proposer.ReplyTimeout(), m, unanswered)
		helps = helps || n.Member.Relays().Has(m.Name) && !direct
	}
	return helps
}
