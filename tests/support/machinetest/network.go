package machinetest

import "github.com/paxoskv/paxoskv/internal/paxos"

// link is an unordered pair of node names.
type link [2]string

func between(a, b string) link { return link{min(a, b), max(a, b)} }

// Connect ends a partition between two nodes, if any, and reports the connection to both.
func (c *Cluster[N]) Connect(a, b N) {
	delete(c.partitioned, between(a.Name(), b.Name()))
	c.peerUp(a, b)
	c.peerUp(b, a)
}

// Partition drops all messages between two nodes until Connect, and reports the lost connection to
// both.
func (c *Cluster[N]) Partition(a, b N) {
	c.partitioned[between(a.Name(), b.Name())] = true
	c.peerDown(a, b.Name())
	c.peerDown(b, a.Name())
}

// Mute drops all messages between two nodes until UnmuteAll. Neither node is notified.
func (c *Cluster[N]) Mute(a, b N) { c.muted[between(a.Name(), b.Name())] = true }

// UnmuteAll undoes every Mute.
func (c *Cluster[N]) UnmuteAll() { clear(c.muted) }

// Partitioned reports whether Partition has separated two nodes. A partition outlasts restarts.
func (c *Cluster[N]) Partitioned(a, b string) bool { return c.partitioned[between(a, b)] }

// Reachable reports whether two nodes are neither partitioned nor muted.
func (c *Cluster[N]) Reachable(a, b string) bool {
	return !c.Partitioned(a, b) && !c.muted[between(a, b)]
}

func (c *Cluster[N]) peerUp(n, peer N) {
	var creation uint32
	if c.Creation != nil {
		creation = c.Creation(peer)
	}
	c.Input(n, func(out *paxos.Output) { n.PeerUp(c.Time(n), peer.Name(), creation, out) })
}

func (c *Cluster[N]) peerDown(n N, peer string) {
	c.Input(n, func(out *paxos.Output) { n.PeerDown(c.Time(n), peer, out) })
}

// Pending is an iterator that dequeues messages until the queue is empty, including those that are
// queued meanwhile.
func (c *Cluster[N]) Pending(yield func(paxos.Envelope) bool) {
	for len(c.Queue) > 0 {
		e := c.Queue[0]
		c.Queue = c.Queue[1:]
		if !yield(e) {
			return
		}
	}
}

// Deliver gives a message to its destination. It drops the message if that node is not running or
// not reachable.
func (c *Cluster[N]) Deliver(e paxos.Envelope) {
	arrives := c.Reachable(e.From.Name, e.To.Name)
	if c.Route != nil {
		arrives = c.Route(e)
	}
	if n, running := c.Nodes[e.To.Name]; running && arrives {
		c.Input(n, func(out *paxos.Output) { n.Step(c.Time(n), e, out) })
	}
}

// DeliverAll delivers messages until the queue is empty, without advancing the time. Unlike a loop
// over Pending, it reuses the memory of the queue.
func (c *Cluster[N]) DeliverAll() {
	for i := 0; i < len(c.Queue); i++ {
		c.Deliver(c.Queue[i])
	}
	c.Queue = c.Queue[:0]
}
