package machine

import "github.com/paxoskv/paxoskv/internal/paxos"

// clock turns a time of day, which may jump, into a steady time for measuring pauses. The
// steady time only goes forward, by the time between two inputs. If that is more than a
// second, the clock jumped or the process was stopped, and this node heard nothing
// meanwhile.
type clock struct{ now, steady int64 }

// tickMost is the most time, in milliseconds, that counts as having passed between two
// inputs.
const tickMost = 1000

func (c *clock) tick(now int64) {
	if c.now != 0 {
		c.steady += min(max(now-c.now, 0), tickMost)
	}
	c.now = now
}

// due is an armed timer. If it is out of date when it fires, it does nothing.
type due struct {
	at    int64
	timer paxos.Timer
}

// Before orders timers by the time when they are due.
func (d *due) Before(o *due) bool { return d.at < o.at }

// tickEvery is how often the member checks what it has to do: seldom while it is idle,
// because each time wakes the program.
func (n *Node) tickEvery() int64 {
	if n.idle {
		return n.timing.HelloInterval
	}
	return n.timing.HelloInterval / 4
}

// Tick does what is due. Call it when Next says so; later does no harm.
func (n *Node) Tick(now int64, out *paxos.Output) {
	n.begin(now, out)
	n.checkStall(out)
	if n.clock.steady-n.ticked >= n.tickEvery() {
		n.ticked = n.clock.steady
		n.replica(out, func(w *paxos.Output) { n.Member.Tick(n.clock.steady, w) })
		n.idle = n.Member.Idle()
		n.connected()
		n.settle(out)
	}
	if left, any := n.Acceptor.UntilDeadline(now); any && left == 0 {
		n.Acceptor.Expire(now)
		n.settle(out)
	}
	for len(n.agenda) > 0 && n.agenda[0].at <= n.clock.steady {
		t := n.agenda.Pop().timer
		n.propose(out, func(w *paxos.Output) { n.fire(t, w) })
		n.settle(out)
	}
	n.runBackground(out)
	if n.observer != nil && n.observer.Due() <= n.clock.steady {
		n.tell(Observer.Tick, out)
		n.settle(out)
	}
	if n.proposer.NextLook() > n.clock.steady {
		return
	}
	n.propose(out, func(w *paxos.Output) { n.proposer.AskRest(false, w) })
	n.settle(out)
	for t, any := n.proposer.Overdue(); any; t, any = n.proposer.Overdue() {
		if rest := n.timing.Delays.Resend - n.timing.Delays.RelayAfter; rest > 0 && !n.detour(&t) {
			n.agenda.Push(due{at: n.clock.steady + rest, timer: t})
			continue
		}
		n.propose(out, func(w *paxos.Output) { n.fire(t, w) })
		n.settle(out)
	}
}

// Next is how many milliseconds it takes until Tick has something to do.
func (n *Node) Next() int64 {
	at := n.ticked + n.tickEvery()
	if len(n.agenda) > 0 {
		at = min(at, n.agenda[0].at)
	}
	if n.observer != nil {
		at = min(at, n.observer.Due())
	}
	at = min(at, n.tidyDue(), n.stallDue(), n.proposer.NextLook()) - n.clock.steady
	if left, any := n.Acceptor.UntilDeadline(n.clock.now); any {
		at = min(at, left)
	}
	return max(at, 0)
}

// fire gives a timer to the proposer. It forgets a collect that another node has carried out
// meanwhile.
func (n *Node) fire(t paxos.Timer, out *paxos.Output) {
	if t.Kind == paxos.TimerCollect && !n.Acceptor.HoldsTombstone(t.Key) {
		n.proposer.Forget(t)
		return
	}
	n.detour(&t)
	n.proposer.Fire(t, out)
}

// detour has messages go another way to members that owe an answer and whose connections seem to be silent. It returns
// whether that helps the operation that waits for them.
func (n *Node) detour(t *paxos.Timer) (helps bool) {
	owing, silent, straight := n.proposer.Owing(t)
	for _, m := range silent {
		n.Member.Missed(n.clock.steady, n.proposer.Patience(), m, owing)
		helps = helps || n.Member.Relays().Has(m.Name) && !straight
	}
	return helps
}
