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
	now, later containers.Queue[*losses]
	// left is how many entries are left to other nodes. The first anew of later are to be looked at
	// again as if for the first time, because a node was lost.
	left, anew int
	// looks is how many entries were looked up since the last input.
	looks int
	// heard is when another node last erased something, and met when anybody last put
	// something.
	heard, met int64
}

// losses are entries that have lost the same tie.
type losses struct {
	acceptor.Erasure
	// next is the place of the next one; left is how many are left to other nodes.
	next, left int
	// late says that this is the second look, which was due at a time.
	late bool
	due  int64
}

const (
	// erasingMost is how many erasures run at once. They take time from whoever puts
	// something meanwhile, so then only erasingBeside do. With a disk more of them cost the same time,
	// because most wait for a sync, which they share: then it is erasingOnDisk.
	erasingMost, erasingBeside, erasingOnDisk = 512, 32, 96
	// recentPutWindow is how long, in milliseconds, a put counts.
	recentPutWindow = 20
	// looksMost bounds how long a step takes that finds the work done, or that decides again who does
	// it: a million processes may have ended with their node.
	looksMost = 1024
)

// erasingNow is how many erasures may run.
func (n *Node) erasingNow() int {
	switch {
	case n.eraser.met == 0 || n.clock.steady-n.eraser.met >= recentPutWindow:
		return erasingMost
	case n.keeps:
		return erasingOnDisk + n.Active()
	}
	return erasingBeside + n.Active()
}

// mayErase says whether an erasure is waiting and may begin.
func (n *Node) mayErase() bool {
	return !n.eraser.now.Empty() && n.proposer.MayErase(n.erasingNow())
}

// eraseNext begins the next erasure, and returns false if none can begin now.
func (n *Node) eraseNext(out *paxos.Output) bool {
	for _, e := range n.Acceptor.TakeErasures() {
		n.eraser.now.Push(&losses{Erasure: e})
	}
	for x := &n.eraser; x.looks < looksMost && n.mayErase(); {
		l := *x.now.First()
		if l.next == len(l.Keys) {
			x.looks++
			n.putOff(x.now.Pop())
			continue
		}
		key := l.Keys[l.next]
		l.next++
		x.looks++
		if !l.late && !n.begins(&l.Erasure, key) { // before its record is looked up, which takes longer
			l.left++
			continue
		}
		e := n.Acceptor.Entry(key)
		switch {
		case !e.Live() || !slices.Contains(e.Ties, l.Tie): // it is done
		case l.Tie.Kind != paxos.TieTime && n.Acceptor.TieState(n.clock.now, l.Tie) == paxos.Holds: // it is back
		case !l.late && l.Tie.Kind != paxos.TieTime && n.contested(key):
			l.left++
			n.tell(func(o Observer, w *paxos.Output) { o.OnErasureVote(key, e.Rev, w) }, out)
		default:
			q := paxos.Request{Kind: paxos.Erase, Key: key, Rev: e.Rev, Lost: !l.late && !l.Stood() && n.Acceptor.Lost(n.clock.now, e.Ties)}
			n.propose(out, func(w *paxos.Output) { n.proposer.Erase(q, w) })
			return true
		}
	}
	return false
}

// begins says whether this node is the one that begins to erase an entry.
func (n *Node) begins(e *acceptor.Erasure, key paxos.Key) bool {
	if e.Gone && e.Tie.Kind == paxos.TiePID && n.proposer.IsUp(e.Tie.Node) {
		return e.Tie.Node == n.self.Name
	}
	return n.proposer.IsCoordinator(key)
}

// putOff ends a look at entries, and plans the second one if there is to be one.
func (n *Node) putOff(l *losses) {
	if l.End(l.late, l.left) {
		return
	}
	n.random++
	l.due = n.clock.steady + n.proposer.LeaveErasure(paxos.Mix(n.random))
	n.eraser.later.Push(l)
	n.eraser.left += l.left
}

// lookAgain takes up what other nodes should have erased by now, and what was left to one that is
// lost.
func (n *Node) lookAgain() {
	x := &n.eraser
	for most := looksMost; most > 0 && !x.later.Empty() && n.againDue() <= n.clock.steady; most-- {
		l := x.later.Pop()
		x.left -= l.left
		l.Again()
		l.next, l.left, l.late = 0, 0, x.anew == 0
		x.anew = max(x.anew-1, 0)
		x.now.Push(l)
	}
}

// againDue is when the first of later is due. While others erase something, they may be busy
// with all that this node has left to them, for up to a millisecond each.
func (n *Node) againDue() int64 {
	x := &n.eraser
	if x.anew > 0 {
		return 0
	}
	due := (*x.later.First()).due
	return max(due, min(x.heard+n.timing.Delays.Erase, due+int64(x.left)))
}

// runBackground does what is due of the work without callers.
func (n *Node) runBackground(out *paxos.Output) {
	n.lookAgain()
	if n.proposer.BurialDue() <= n.clock.steady {
		n.propose(out, func(w *paxos.Output) { n.proposer.CollectDue(n.Acceptor.Recorded, w) })
	}
	n.settle(out)
}

// tidyDue is when it has something to do.
func (n *Node) tidyDue() int64 {
	at := int64(1<<63 - 1)
	if n.mayErase() { // there was not time for all in one step
		return 0
	}
	if !n.eraser.later.Empty() {
		at = n.againDue()
	}
	return min(at, n.proposer.BurialDue())
}

// readNext begins to read the next key whose entry this node does not hold, although others are tied
// to it. It returns false if there is none, or none can begin now.
func (n *Node) readNext(out *paxos.Output) bool {
	if !n.proposer.MayReadTie() {
		return false
	}
	d, any := n.Acceptor.Unread()
	if any {
		n.propose(out, func(w *paxos.Output) { n.proposer.ReadTie(d, w) })
	}
	return any
}
