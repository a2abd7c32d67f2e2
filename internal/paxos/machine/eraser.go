package machine

import (
	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/ties"
)

// eraser schedules the erasure of entries whose ties are suspect or gone. One node failure can
// affect very many entries, so it limits the number of concurrent erasures and looks up each entry
// only when its erasure is next.
//
// To avoid dueling proposers, one node starts each erasure: the member on which the tied process
// ran, or else the key's coordinator. The other members check the entry again after a delay.
type eraser struct {
	// ready are the batches to process now, and deferred are those that wait for their recheck.
	ready, deferred containers.Queue[*erasureBatch]
	// delegated is the number of deferred entries that other nodes should erase. The first reassign
	// batches of deferred are processed again at once as a first pass, because a peer disconnected
	// and its share needs a new coordinator.
	delegated, reassign int
	// examined counts the entries and batches examined during the current input.
	examined int
	// lastRemoteErasure and lastPut are the monotonic times at which this node last learned of a
	// tombstone from another proposer, and of a live entry from any proposer.
	lastRemoteErasure, lastPut int64
}

// erasureBatch has the entries of one tie that is suspect or gone.
type erasureBatch struct {
	ties.Erasure
	// next is the index of the next key. delegated is the number of keys left to other nodes or to
	// a local candidate.
	next, delegated int
	// recheck marks the second pass, in which this node erases whatever remains. due is its
	// monotonic start time.
	recheck bool
	due     int64
}

const (
	// maxErasures is the number of concurrent erasures while there are no puts.
	maxErasures = 512
	// maxErasuresDuringPuts is the lower limit that keeps erasures from delaying concurrent puts.
	maxErasuresDuringPuts = 32
	// maxPersistentErasuresDuringPuts is that limit on a persistent node. It is higher because
	// erasures mostly wait for a sync, which they share.
	maxPersistentErasuresDuringPuts = 96
	// recentPutWindow is how long the lower limits apply after a put, in milliseconds.
	recentPutWindow = 20
	// maxExaminedPerInput bounds the time that one input spends on entries that are already erased
	// or are delegated. A million processes may have exited with their node.
	maxExaminedPerInput = 1024
)

// erasureLimit returns the current limit of concurrent erasures.
func (n *Node) erasureLimit() int {
	switch {
	case n.eraser.lastPut == 0 || n.clock.monotonic-n.eraser.lastPut >= recentPutWindow:
		return maxErasures
	case n.persistent:
		return maxPersistentErasuresDuringPuts + n.Active()
	}
	return maxErasuresDuringPuts + n.Active()
}

// mayErase reports whether an erasure is queued and may start.
func (n *Node) mayErase() bool {
	return !n.eraser.ready.Empty() && n.proposer.MayErase(n.erasureLimit())
}

// eraseNext starts the next erasure, and reports false if none can start now.
func (n *Node) eraseNext(out *paxos.Output) bool {
	for _, e := range n.Acceptor.Ties.TakeErasures() {
		n.eraser.ready.Push(&erasureBatch{Erasure: e})
	}
	for x := &n.eraser; x.examined < maxExaminedPerInput && n.mayErase(); {
		l := *x.ready.First()
		if l.next == len(l.Keys) {
			x.examined++
			n.scheduleRecheck(x.ready.Pop())
			continue
		}
		key := l.Keys[l.next]
		l.next++
		x.examined++
		if !l.recheck && !n.startsErasure(&l.Erasure, key) { // before the record lookup, which is slower
			l.delegated++
			continue
		}
		e := n.Acceptor.TiedEntry(key, l.Tie)
		switch {
		case e == nil: // already erased or replaced
		case !n.Member.Config().Has(n.Member.Self()): // the copy of a spare may be outdated
		case l.Tie.Kind != paxos.TieTime && n.Acceptor.Ties.State(n.clock.now, l.Tie) == paxos.Holds: // the suspicion has ended
		case !l.recheck && l.Tie.Kind != paxos.TieTime && n.hasLocalCandidate(key):
			l.delegated++
			n.notifyObserver(func(o Observer, w *paxos.Output) { o.OnErasureVote(key, e.Rev, w) }, out)
		default:
			q := paxos.Request{Kind: paxos.Erase, Key: key, Rev: e.Rev, Lost: !l.recheck && !l.Survived() && n.Acceptor.Ties.Lost(n.clock.now, e.Ties)}
			q.Relinquished = n.isRelinquished(key, e)
			n.runVolatile(out, func(w *paxos.Output) { n.proposer.Erase(q, w) })
			return true
		}
	}
	return false
}

// startsErasure reports whether this node is the first to erase an entry: the member on which the
// process ran, or else the key's coordinator.
func (n *Node) startsErasure(e *ties.Erasure, key paxos.Key) bool {
	if e.Gone && e.Tie.Kind == paxos.TiePID && n.proposer.IsUp(e.Tie.Node) {
		return e.Tie.Node == n.self.Name
	}
	return n.proposer.IsCoordinator(key)
}

// scheduleRecheck finishes a pass over a batch, and schedules a second pass if one is needed.
func (n *Node) scheduleRecheck(l *erasureBatch) {
	if l.End(l.recheck, l.delegated) {
		return
	}
	n.random++
	l.due = n.clock.monotonic + n.proposer.ErasureDelay(paxos.Mix(n.random))
	n.eraser.deferred.Push(l)
	n.eraser.delegated += l.delegated
}

// recheckErasures requeues the deferred batches that other nodes should have erased by now, or that
// have to be reassigned because a peer disconnected.
func (n *Node) recheckErasures() {
	x := &n.eraser
	for budget := maxExaminedPerInput; budget > 0 && !x.deferred.Empty() && n.recheckDue() <= n.clock.monotonic; budget-- {
		l := x.deferred.Pop()
		x.delegated -= l.delegated
		l.RefreshKeys()
		l.next, l.delegated, l.recheck = 0, 0, x.reassign == 0
		x.reassign = max(x.reassign-1, 0)
		x.ready.Push(l)
	}
}

// recheckDue returns the monotonic time at which the first deferred batch is due. While other nodes
// are erasing, they may still be working through the delegated entries, so they get up to 1 ms more
// for each.
func (n *Node) recheckDue() int64 {
	x := &n.eraser
	if x.reassign > 0 {
		return 0
	}
	due := (*x.deferred.First()).due
	return max(due, min(x.lastRemoteErasure+n.timing.Delays.Erase, due+int64(x.delegated)))
}

// runBackground runs the erasure rechecks and tombstone collections that are due, and drops old
// promises.
func (n *Node) runBackground(out *paxos.Output) {
	n.recheckErasures()
	n.Acceptor.BuildIndex()
	if n.Acceptor.HasUnsweptPromises() {
		n.runReplica(out, n.Acceptor.DropOldPromises)
	}
	if n.proposer.NextCollect() <= n.clock.monotonic {
		n.runVolatile(out, func(w *paxos.Output) { n.proposer.CollectDue(n.Acceptor.Recorded, w) })
	}
	n.drain(out)
}

// backgroundDue returns the monotonic time at which runBackground next has work.
func (n *Node) backgroundDue() int64 {
	at := int64(1<<63 - 1)
	if n.mayErase() || n.Acceptor.HasUnsweptPromises() || n.Acceptor.HasIncompleteIndex() { // more work than one input may do
		return 0
	}
	if !n.eraser.deferred.Empty() {
		at = n.recheckDue()
	}
	return min(at, n.proposer.NextCollect())
}

// readNext starts a read of the next key that local entries are tied to but whose entry this node
// does not store. It reports false if there is none, or if no read can start now.
func (n *Node) readNext(out *paxos.Output) bool {
	if !n.Member.Voting() || !n.proposer.MayReadTie() {
		return false
	}
	d, any := n.Acceptor.Ties.NextUnread(n.Acceptor)
	if any {
		n.runVolatile(out, func(w *paxos.Output) { n.proposer.ReadTie(d, w) })
	}
	return any
}
