package machine

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/proposer"
)

// lab is a cluster of nodes in one place. Messages are delivered in order, and timers
// fire when nothing else is left to do.
type lab struct {
	t     *testing.T
	now   int64
	nodes map[string]*labNode
	queue []paxos.Envelope
	last  map[paxos.OpID]paxos.Result
	ids   paxos.OpID
}

type labNode struct {
	*Node
	id paxos.NodeID
	r  *Replica
	p  *proposer.Proposer
}

func newLabNode(id paxos.NodeID, n *Node) *labNode {
	return &labNode{Node: n, id: id, r: n.Replica, p: n.proposer}
}

func newLab(t *testing.T, size int, names ...string) *lab {
	l := &lab{t: t, now: 1, nodes: make(map[string]*labNode), last: make(map[paxos.OpID]paxos.Result)}
	for _, n := range names {
		l.start(n, 1, size)
	}
	return l
}

// running is a cluster that was founded a while ago.
func running(t *testing.T, size int, names ...string) *lab {
	l := newLab(t, size, names...)
	l.run(1000)
	return l
}

func (l *lab) start(name string, inc uint64, size int) {
	id := paxos.NodeID{Name: name, Incarnation: inc}
	l.join(newLabNode(id, NewNode(id, uint32(inc), size, inc*77, paxos.DefaultTiming)))
}

// join connects a node with all others.
func (l *lab) join(n *labNode) {
	l.nodes[n.id.Name] = n
	for _, o := range l.nodes {
		if o != n {
			l.step(n, func(out *paxos.Output) { n.PeerUp(l.now, o.id.Name, 0, out) })
			l.step(o, func(out *paxos.Output) { o.PeerUp(l.now, n.id.Name, 0, out) })
		}
	}
}

func (l *lab) stop(name string) {
	delete(l.nodes, name)
	for _, o := range l.nodes {
		l.step(o, func(out *paxos.Output) { o.PeerDown(l.now, name, out) })
	}
}

// step gives a node an input.
func (l *lab) step(n *labNode, f func(*paxos.Output)) {
	var out paxos.Output
	f(&out)
	l.queue = append(l.queue, out.Messages...)
	for _, r := range out.Results {
		l.last[r.Op] = r
	}
	for _, x := range out.Losses {
		x.Told(x.Erased)
	}
	for _, note := range out.Notes {
		l.t.Log(n.id, note.Text)
	}
}

// do runs a step of one part of a node, and everything that follows from it.
func (l *lab) do(n *labNode, f func(*paxos.Output)) {
	l.step(n, func(out *paxos.Output) {
		n.clock.tick(l.now)
		n.runVolatile(out, f)
		n.drain(out)
	})
}

// pending yields the messages that are under way, one after the other, and those that follow
// from them.
func (l *lab) pending(yield func(paxos.Envelope) bool) {
	for len(l.queue) > 0 {
		e := l.queue[0]
		l.queue = l.queue[1:]
		if !yield(e) {
			return
		}
	}
}

// deliver delivers a message, if its node is running.
func (l *lab) deliver(e paxos.Envelope) {
	n := l.nodes[e.To.Name]
	if n == nil {
		return
	}
	l.step(n, func(out *paxos.Output) { n.Step(l.now, e, out) })
}

// runDrop is run, but loses the messages for which drop returns true.
func (l *lab) runDrop(ms int64, drop func(paxos.Envelope) bool) {
	for end := l.now + ms; l.now < end; l.now += 100 {
		for e := range l.pending {
			if !drop(e) {
				l.deliver(e)
			}
		}
		for _, n := range l.nodes {
			l.step(n, func(out *paxos.Output) { n.Tick(l.now, out) })
		}
	}
}

func (l *lab) run(ms int64) { l.runDrop(ms, func(paxos.Envelope) bool { return false }) }

// begin has a node begin an operation, and returns its number.
func (l *lab) begin(n *labNode, r paxos.Request) paxos.OpID {
	l.ids++
	l.step(n, func(out *paxos.Output) { n.Start(l.now, l.ids, r, out) })
	return l.ids
}

// held is how many entries and tombstones any node holds at most.
func (l *lab) held() (live, stones int) {
	for _, n := range l.nodes {
		records, tombstones, _ := n.Acceptor.Held()
		live, stones = max(live, records-tombstones), max(stones, tombstones)
	}
	return live, stones
}

// op runs an operation to its end.
func (l *lab) op(node string, r paxos.Request) paxos.Result {
	l.ids++
	id := l.ids
	n := l.nodes[node]
	l.do(n, func(out *paxos.Output) { n.p.Start(id, r, out) })
	for i := 0; i < 100; i++ {
		if res, ok := l.last[id]; ok {
			return res
		}
		l.run(100)
	}
	require.Fail(l.t, "operation did not end", fmt.Sprint(node, r))
	return paxos.Result{}
}
