package machine

import "github.com/paxoskv/paxoskv/internal/paxos"

// begin advances the clock and resets the per-input counters. Every input calls it first.
func (n *Node) begin(now int64, out *paxos.Output) {
	n.clock.tick(now)
	n.eraser.examined = 0
	n.learned, n.missed = len(out.Learned), len(out.Missed)
	n.proposer.SetTime(now, n.clock.monotonic)
}

// stepMembership handles an input that may change the membership or the connections. It runs f as a
// replica step, refreshes the voters and drains the resulting local work.
func (n *Node) stepMembership(now int64, out *paxos.Output, f func(*paxos.Output)) {
	n.begin(now, out)
	n.runMember(out, f) // before erasures, so that none is delegated to a disconnected coordinator
	n.idle = false
	n.drain(out)
}

// stepVolatile handles an input that writes nothing. It runs f and drains the resulting local work.
func (n *Node) stepVolatile(now int64, out *paxos.Output, f func(*paxos.Output)) {
	n.begin(now, out)
	n.runVolatile(out, f)
	n.drain(out)
}

// runReplica runs a step of the replica. On a persistent node its messages are released only when
// its writes are durable, even those to the local proposer, because a vote must be on disk before
// it counts.
func (n *Node) runReplica(out *paxos.Output, f func(*paxos.Output)) { n.runReplicaForKey("", out, f) }

// runReplicaForKey is runReplica for a step that concerns one key, and does not wait for writes to
// other hash slots. An empty key means that the step may depend on any write.
func (n *Node) runReplicaForKey(key paxos.Key, out *paxos.Output, f func(*paxos.Output)) {
	if !n.persistent {
		n.runVolatile(out, f)
		return
	}
	slot := paxos.Slots
	if key != "" {
		slot = n.Acceptor.SlotOf(key)
	}
	w := &n.scratch
	w.Reset()
	f(w)
	if len(w.Writes) > 0 {
		n.Member.Reserve(n.clock.now, n.counter.Highest(), w)
	}
	out.Monitors = append(out.Monitors, w.Monitors...)
	out.Disconnected = append(out.Disconnected, w.Disconnected...)
	out.Writes = append(out.Writes, w.Writes...)
	if n.hold(slot, w) {
		n.release(w, out)
	} else if n.commits.isFull(n.timing.BatchWrites, n.batchBytes()) {
		n.commits.cutAt(n.currentCut())
	}
}

// runVolatile runs a step whose output does not wait for the disk, such as one of the proposer or
// the observer.
func (n *Node) runVolatile(out *paxos.Output, f func(*paxos.Output)) {
	sent, adopted := len(out.Messages), out.Adopted
	out.Adopted = nil
	if n.Trace == nil {
		f(out)
	} else {
		before := *out
		f(out)
		n.Trace(out.Since(&before))
	}
	n.extractLocal(sent, out)
	if out.Adopted == nil {
		out.Adopted = adopted
	} else {
		n.adopted = true
	}
}

// release appends the held output w to out.
func (n *Node) release(w, out *paxos.Output) {
	n.runVolatile(out, func(out *paxos.Output) {
		out.Messages = append(out.Messages, w.Messages...)
		if onlyMessages(w) {
			return
		}
		out.Timers = append(out.Timers, w.Timers...)
		out.Learned = append(out.Learned, w.Learned...)
		out.Missed = append(out.Missed, w.Missed...)
		out.Results = append(out.Results, w.Results...)
		out.Notes = append(out.Notes, w.Notes...)
		out.Resized = append(out.Resized, w.Resized...)
		out.Adopted = w.Adopted
	})
}

// extractLocal moves messages for this node from out to the local queue, and arms the timers in
// out. It starts at the message with index kept.
func (n *Node) extractLocal(kept int, out *paxos.Output) {
	for i := kept; i < len(out.Messages); i++ {
		e := &out.Messages[i]
		if e.To.Name == n.self.Name {
			if !ForCaller(e.Body) {
				n.local.Push(*e)
				continue
			}
		}
		if kept < i {
			out.Messages[kept] = *e
		}
		kept++
	}
	out.Messages = out.Messages[:kept]
	for _, t := range out.Timers {
		n.random++
		n.timers.Push(armedTimer{at: n.clock.monotonic + n.proposer.TimerDelay(&t, paxos.Mix(n.random)), timer: t})
	}
	out.Timers = out.Timers[:0]
}

// drain processes local work until none is left. A new configuration comes first, because queued
// messages may belong to its epoch.
func (n *Node) drain(out *paxos.Output) {
	for {
		switch {
		case n.adopted:
			n.adopted = false
			n.Acceptor.DropPolls()
			n.refreshVoters()
			n.runVolatile(out, func(w *paxos.Output) { n.proposer.Adopt(n.Member.Config(), w) })
			n.notifyObserver(Observer.OnAdopted, out)
		case !n.local.Empty():
			env := n.local.Pop()
			n.handle(&env, out)
		case n.learned < len(out.Learned):
			l := &out.Learned[n.learned]
			n.learned++
			l.Remembered = n.Acceptor.Remember(n.Member.Config(), l)
			n.learn(*l, out)
		case n.missed < len(out.Missed):
			m := out.Missed[n.missed]
			n.missed++
			n.runVolatile(out, func(w *paxos.Output) { n.proposer.Missed(m, w) })
			n.notifyObserver(func(o Observer, w *paxos.Output) { o.OnMissed(m, w) }, out)
		case n.proposer.HasDueShare():
			n.runVolatile(out, n.proposer.GrantShare)
		default:
			if !n.startBackground(out) {
				n.followUsage(out)
				if n.persistent {
					n.parking.reads.start(n.clock.monotonic+n.timing.Stall, out)
					n.Acceptor.ReportUnshared(out)
				}
				return
			}
		}
	}
}

// startBackground starts a read of a tie's key, an erasure or a repair, and reports whether it did.
func (n *Node) startBackground(out *paxos.Output) bool {
	return n.Acceptor.Ties.HasUnread() && n.readNext(out) || n.eraseNext(out) || n.Acceptor.HasDueRepairs() && n.repairNext(out)
}

// learn passes a chosen entry to the acceptor, the proposer and the observer.
func (n *Node) learn(l paxos.Learned, out *paxos.Output) {
	if !l.Collected && n.Acceptor.RecordChosen(l.Key) {
		n.runReplica(out, func(w *paxos.Output) { n.Acceptor.Notify(n.Member.Config(), l.Key, w) })
	}
	switch {
	case l.Entry.Live():
		n.eraser.lastPut = n.clock.monotonic
	case !l.Collected && l.Entry.Rev.Proposer != n.ProposerID():
		n.eraser.lastRemoteErasure = n.clock.monotonic
	}
	n.Acceptor.Ties.Learn(l.Key, l.Entry)
	n.runVolatile(out, func(w *paxos.Output) { n.proposer.Learn(l, w) })
	n.notifyObserver(func(o Observer, w *paxos.Output) { o.OnLearned(l, w) }, out)
}
