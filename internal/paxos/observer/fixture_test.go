package observer

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/tests/support/machinetest"
)

const (
	prefix   = "b/"
	validity = confirm.DefaultValidity
	// origin is the virtual time at which a cluster starts.
	origin = 1e12
)

// testCluster is a machinetest cluster whose nodes have watches: by default three members and a
// spare. Time advances in steps of one millisecond, and a message arrives in the step after it was
// sent.
type testCluster struct {
	*machinetest.Cluster[*testNode]
	t *testing.T
	// stalled, if set, selects the messages that stay in the queue.
	stalled func(paxos.Envelope) bool
}

// testNode is a node with its watches.
type testNode struct {
	*machine.Node
	c    *testCluster
	in   Inputs
	w    *observer
	name string
	// reads are the gets that the watches have requested and not yet received.
	reads map[paxos.OpID]paxos.Read
	// due is the time of the next tick.
	due int64
	// probed are the nodes whose replies to probes are in flight.
	probed []string
}

func (n *testNode) Name() string { return n.name }

func newCluster(t *testing.T) *testCluster { return newClusterOf(t, 3, "a", "b", "c", "d") }

func newClusterOf(t *testing.T, size int, names ...string) *testCluster {
	return newClusterWithTimeout(t, 2*validity, size, names...)
}

// newClusterWithTimeout has connections that are given up after a silence.
func newClusterWithTimeout(t *testing.T, silence int64, size int, names ...string) *testCluster {
	timing := paxos.DefaultTiming
	timing.Suspicion = paxos.SuspicionFor(silence)
	c := &testCluster{Cluster: machinetest.New[*testNode](origin, 1), t: t}
	c.Creation = func(n *testNode) uint32 { return n.Acceptor.Ties.Creation(n.name) }
	c.OnOutput = func(n *testNode, out *paxos.Output) {
		for _, r := range out.Reads {
			n.reads[n.start(paxos.Request{Kind: paxos.Get, Key: r.Key})] = r
		}
		n.probed = append(n.probed, out.Probes...)
		c.deliverNotices(out)
		n.due = min(n.due, c.Now+n.Next())
	}
	for i, name := range names {
		id := paxos.NodeID{Name: name, Incarnation: 1}
		n := &testNode{Node: machine.NewNode(id, uint32(i+1), size, uint64(i+1), timing), c: c, name: name,
			reads: map[paxos.OpID]paxos.Read{}}
		n.in = Attach(n.Node, 0, Options{Validity: silence / 2})
		n.w = n.in.o
		c.Join(n)
	}
	c.pass(5000)
	require.Len(t, c.All()[0].Member.Up(), size)
	return c
}

// seated are the members, and spare is the non-voting node.
func (c *testCluster) seated() (members []*testNode, spare *testNode) {
	for _, n := range c.All() {
		if n.Member.Voting() {
			members = append(members, n)
		} else {
			spare = n
		}
	}
	return members, spare
}

func (n *testNode) time() int64 { return n.c.Time(n) }

func (n *testNode) step(f func(*paxos.Output)) { n.c.Input(n, f) }

func (n *testNode) start(r paxos.Request) paxos.OpID { return n.c.Begin(n, r) }

// deliverNotices records the notices and losses in their clients.
func (c *testCluster) deliverNotices(out *paxos.Output) {
	for _, notice := range out.Notices {
		switch notice.Kind {
		case paxos.HolderConfirmed:
			x := notice.Client.(*told)
			require.False(c.t, x.confirmed, "once")
			require.Zero(c.t, x.at, "not after the loss")
			x.confirmed = true
		case paxos.TurnStarted:
			notice.Client.(*lockClient).hasTurn = true
		case paxos.EventsReady:
			notice.Client.(*subscriber).notices++
		}
	}
	for _, loss := range out.Losses {
		x := loss.Client.(*told)
		require.Zero(c.t, x.at, "once")
		x.at, x.erased = c.Now, loss.Erased
	}
}

// subscriber is the client of a watch. It counts its notices.
type subscriber struct {
	*watch.Subscriber
	n       *testNode
	notices int
}

func (n *testNode) subscribe(key paxos.Key) *subscriber {
	s := &subscriber{n: n}
	s.Subscriber = watch.NewSubscriber(s, key, 10)
	n.step(func(out *paxos.Output) { n.in.Subscribe(n.time(), prefix, s.Subscriber, out) })
	return s
}

func (s *subscriber) take() (events []watch.Event) {
	s.n.step(func(out *paxos.Output) { events = s.n.in.Take(s.n.time(), s.Subscriber, 10, out) })
	return events
}

// pass lets time pass.
func (c *testCluster) pass(ms int64) {
	for range ms {
		c.Now++
		for _, n := range c.All() {
			n.in.SetElapsed(c.Now - origin)
		}
		var stalled []paxos.Envelope
		queue := c.Queue
		c.Queue = nil
		for _, e := range queue {
			if c.stalled != nil && c.stalled(e) {
				stalled = append(stalled, e)
			} else {
				c.Deliver(e)
			}
		}
		c.Queue = append(stalled, c.Queue...)
		for _, n := range c.All() {
			probed := n.probed
			n.probed = nil
			for _, node := range probed {
				if c.Reachable(n.name, node) {
					n.step(func(out *paxos.Output) { n.in.OnProbeReply(n.time(), node, out) })
				}
			}
			for id, r := range n.reads {
				if result, ended := c.Results[id]; ended {
					delete(n.reads, id)
					n.step(func(out *paxos.Output) { n.in.OnReadResult(n.time(), r, result, true, out) })
				}
			}
			if n.due <= c.Now {
				n.due = math.MaxInt64
				clocks := machine.Clocks{}
				for _, o := range c.All() {
					clocks[o.name] = machine.ClockView{Ahead: 1000 * (c.ClockOffset[o.name] - c.ClockOffset[n.name])}
				}
				n.Clocks(clocks)
				c.Tick(n)
			}
		}
	}
}

// put puts a key with ties, and returns its rev.
func (n *testNode) put(key paxos.Key, ties ...paxos.Tie) paxos.Rev {
	n.c.t.Helper()
	id := n.start(paxos.Request{Kind: paxos.Put, Key: key, Value: "v", Ties: ties})
	n.c.pass(10)
	require.True(n.c.t, n.c.Results[id].Mine)
	return n.c.Results[id].Entry.Rev
}

// told is a holder with its notices. at is the time of its loss.
type told struct {
	confirm.Holder
	confirmed bool
	n         *testNode
	at        int64
	erased    bool
}

func (n *testNode) own(target confirm.Target) *told {
	x := &told{n: n}
	target.Prefix = prefix
	x.Holder = confirm.MakeHolder(x, target)
	n.step(func(out *paxos.Output) { n.in.AddHolder(n.time(), &x.Holder, out) })
	return x
}

func (x *told) remove() {
	x.n.step(func(out *paxos.Output) { x.n.in.RemoveHolder(x.n.time(), &x.Holder, out) })
}

func (n *testNode) tie() paxos.Tie {
	return paxos.Tie{Kind: paxos.TieNode, Node: n.name, Creation: n.Acceptor.Ties.Creation(n.name)}
}

// stays checks that no holder is notified for a while.
func (c *testCluster) stays(who ...*told) {
	c.t.Helper()
	c.pass(2 * validity)
	for _, x := range who {
		require.Zero(c.t, x.at, "%s is told too early", x.n.name)
	}
}

// within checks that holders are notified within a time limit.
func (c *testCluster) within(ms int64, erased bool, who ...*told) {
	c.t.Helper()
	from := c.Now
	c.pass(ms)
	for _, x := range who {
		require.NotZero(c.t, x.at, "%s is not told", x.n.name)
		require.Equal(c.t, erased, x.erased)
		require.GreaterOrEqual(c.t, x.at, from)
	}
}
