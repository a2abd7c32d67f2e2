package machine

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
)

// eraser erases what has lost a tie. That can be very many entries at once, when a node ends.
// So only some are erased at a time, and each is looked up when its turn comes.
//
// One node begins, so that others do not get in its way: the one on which the process ran, or
// else the primary of the key. The others look again later.
type eraser struct {
	ready, deferred containers.Queue[*erasureBatch]
	// delegated is how many entries are left to other nodes. The first anew of later are to be looked at
	// again as if for the first time, because a node was lost.
	delegated, reassign int
	// examined is how many entries were looked up since the last input.
	examined int
	// lastRemoteErasure is when another node last erased something, and met when anybody last put
	// something.
	lastRemoteErasure, lastPut int64
}

// erasureBatch are entries that have lost the same tie.
type erasureBatch struct {
	acceptor.Erasure
	// next is the place of the next one; left is how many are left to other nodes.
	next, delegated int
	// recheck says that this is the second look, which was due at a time.
	recheck bool
	due     int64
}

const (
	// maxErasures is how many erasures run at once. They take time from whoever puts
	// something meanwhile, so then only erasingBeside do. With a disk more of them cost the same time,
	// because most wait for a sync, which they share: then it is erasingOnDisk.
	maxErasures, maxErasuresDuringPuts, maxPersistentErasuresDuringPuts = 512, 32, 96
	// recentPutWindow is how long, in milliseconds, a put counts.
	recentPutWindow = 20
	// maxExaminedPerInput bounds how long a step takes that finds the work done, or that decides again who does
	// it: a million processes may have ended with their node.
	maxExaminedPerInput = 1024
)

// erasureLimit is how many erasures may run.
func (n *Node) erasureLimit() int {
	switch {
	case n.eraser.lastPut == 0 || n.clock.monotonic-n.eraser.lastPut >= recentPutWindow:
		return maxErasures
	case n.persistent:
		return maxPersistentErasuresDuringPuts + n.Active()
	}
	return maxErasuresDuringPuts + n.Active()
}

// mayErase says whether an erasure is waiting and may begin.
func (n *Node) mayErase() bool {
	return !n.eraser.ready.Empty() && n.proposer.MayErase(n.erasureLimit())
}

// eraseNext begins the next erasure, and returns false if none can begin now.
func (n *Node) eraseNext(out *paxos.Output) bool {
	for _, e := range n.Acceptor.TakeErasures() {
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
		if !l.recheck && !n.startsErasure(&l.Erasure, key) { // before its record is looked up, which takes longer
			l.delegated++
			continue
		}
		e := n.Acceptor.Entry(key)
		switch {
		case !e.Live() || !slices.Contains(e.Ties, l.Tie): // it is done
		case l.Tie.Kind != paxos.TieTime && n.Acceptor.TieState(n.clock.now, l.Tie) == paxos.Holds: // it is back
		case !l.recheck && l.Tie.Kind != paxos.TieTime && n.hasCandidate(key):
			l.delegated++
			n.notifyObserver(func(o Observer, w *paxos.Output) { o.OnErasureVote(key, e.Rev, w) }, out)
		default:
			q := paxos.Request{Kind: paxos.Erase, Key: key, Rev: e.Rev, Lost: !l.recheck && !l.Survived() && n.Acceptor.Lost(n.clock.now, e.Ties)}
			n.runVolatile(out, func(w *paxos.Output) { n.proposer.Erase(q, w) })
			return true
		}
	}
	return false
}

// startsErasure says whether this node is the one that begins to erase an entry.
func (n *Node) startsErasure(e *acceptor.Erasure, key paxos.Key) bool {
	if e.Gone && e.Tie.Kind == paxos.TiePID && n.proposer.IsUp(e.Tie.Node) {
		return e.Tie.Node == n.self.Name
	}
	return n.proposer.IsCoordinator(key)
}

// scheduleRecheck ends a look at entries, and plans the second one if there is to be one.
func (n *Node) scheduleRecheck(l *erasureBatch) {
	if l.End(l.recheck, l.delegated) {
		return
	}
	n.random++
	l.due = n.clock.monotonic + n.proposer.ErasureDelay(paxos.Mix(n.random))
	n.eraser.deferred.Push(l)
	n.eraser.delegated += l.delegated
}

// recheckErasures takes up what other nodes should have erased by now, and what was left to one that is
// lost.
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

// recheckDue is when the first of later is due. While others erase something, they may be busy
// with all that this node has left to them, for up to a millisecond each.
func (n *Node) recheckDue() int64 {
	x := &n.eraser
	if x.reassign > 0 {
		return 0
	}
	due := (*x.deferred.First()).due
	return max(due, min(x.lastRemoteErasure+n.timing.Delays.Erase, due+int64(x.delegated)))
}

// runBackground does what is due of the work without callers.
func (n *Node) runBackground(out *paxos.Output) {
	n.recheckErasures()
	if n.proposer.NextCollect() <= n.clock.monotonic {
		n.runVolatile(out, func(w *paxos.Output) { n.proposer.CollectDue(n.Acceptor.Recorded, w) })
	}
	n.drain(out)
}

// backgroundDue is when it has something to do.
func (n *Node) backgroundDue() int64 {
	at := int64(1<<63 - 1)
	if n.mayErase() { // there was not time for all in one step
		return 0
	}
	if !n.eraser.deferred.Empty() {
		at = n.recheckDue()
	}
	return min(at, n.proposer.NextCollect())
}

// readNext begins to read the next key whose entry this node does not hold, although others are tied
// to it. It returns false if there is none, or none can begin now.
func (n *Node) readNext(out *paxos.Output) bool {
	if !n.proposer.MayReadTie() {
		return false
	}
	d, any := n.Acceptor.NextTieToRead()
	if any {
		n.runVolatile(out, func(w *paxos.Output) { n.proposer.ReadTie(d, w) })
	}
	return any
}
