package watch

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

const prefix = "b/"

// crew is a cluster of three, and a node without a seat, with their watches. Each step takes a millisecond, and a
// message arrives in the next one.
type crew struct {
	t     *testing.T
	now   int64
	nodes []*hand
	queue []paxos.Envelope
	// muted are pairs between which everything is lost, and neither notices. apart are those that are disconnected.
	muted, apart map[[2]string]bool
	// ahead is how far the clocks of nodes are ahead.
	ahead map[string]int64
	// stalled says which messages wait, and late are those that do.
	stalled func(paxos.Envelope) bool
	late    []paxos.Envelope
}

// hand is a node of the crew.
type hand struct {
	*machine.Node
	c       *crew
	w       *Watches
	name    string
	ops     paxos.OpID
	reads   map[paxos.OpID]paxos.Read
	results map[paxos.OpID]paxos.Result
	// due is when the node needs the time.
	due int64
	// probed are the nodes whose replies to probes are on their way.
	probed []string
}

func newCrew(t *testing.T) *crew { return newCrewOf(t, 3, "a", "b", "c", "d") }

func newCrewOf(t *testing.T, size int, names ...string) *crew {
	return newCrewWith(t, 2*ConfirmDefault, size, names...)
}

// newCrewWith has connections that are given up after a silence.
func newCrewWith(t *testing.T, silence int64, size int, names ...string) *crew {
	timing := paxos.DefaultTiming
	timing.Suspicion = paxos.SuspicionFor(silence)
	c := &crew{t: t, now: 1e12, muted: map[[2]string]bool{}, apart: map[[2]string]bool{}, ahead: map[string]int64{}}
	for i, name := range names {
		id := paxos.NodeID{Name: name, Incarnation: 1}
		n := &hand{Node: machine.NewNode(id, uint32(i+1), size, uint64(i+1), timing), c: c, name: name,
			reads: map[paxos.OpID]paxos.Read{}, results: map[paxos.OpID]paxos.Result{}}
		n.w = New(n.Node, nil)
		n.w.Confirm = silence / 2
		c.nodes = append(c.nodes, n)
	}
	for _, n := range c.nodes {
		for _, o := range c.nodes {
			if o != n {
				c.link(n, o, true)
			}
		}
	}
	c.pass(5000)
	require.Len(t, c.nodes[0].Member.Up(), size)
	return c
}

// link connects two nodes, or tells one that it has lost the other.
func (c *crew) link(n, o *hand, up bool) {
	n.step(func(out *paxos.Output) {
		if up {
			n.PeerUp(n.time(), o.name, o.Acceptor.Creation(o.name), out)
		} else {
			n.PeerDown(n.time(), o.name, out)
		}
	})
}

// cut disconnects two nodes, and both notice.
func (c *crew) cut(a, b *hand) {
	c.apart[[2]string{min(a.name, b.name), max(a.name, b.name)}] = true
	c.link(a, b, false)
	c.link(b, a, false)
}

// heal connects two nodes again.
func (c *crew) heal(a, b *hand) {
	delete(c.apart, [2]string{min(a.name, b.name), max(a.name, b.name)})
	c.link(a, b, true)
	c.link(b, a, true)
}

func (c *crew) mute(a, b *hand) { c.muted[[2]string{min(a.name, b.name), max(a.name, b.name)}] = true }

// seated are the members, and spare is the node without a seat.
func (c *crew) seated() (members []*hand, spare *hand) {
	for _, n := range c.nodes {
		if n.Member.Voting() {
			members = append(members, n)
		} else {
			spare = n
		}
	}
	return members, spare
}

func (n *hand) time() int64 { return n.c.now + n.c.ahead[n.name] }

func (n *hand) step(f func(*paxos.Output)) {
	var out paxos.Output
	f(&out)
	n.c.queue = append(n.c.queue, out.Messages...)
	for _, l := range out.Losses {
		l.Told(l.Erased)
	}
	for _, r := range out.Reads {
		n.reads[n.start(paxos.Request{Kind: paxos.Get, Key: r.Key})] = r
	}
	for _, r := range out.Results {
		n.results[r.Op] = r
	}
	n.due = min(n.due, n.c.now+n.Next())
}

func (n *hand) start(r paxos.Request) paxos.OpID {
	n.ops++
	id := n.ops
	n.step(func(out *paxos.Output) { n.Start(n.time(), id, r, out) })
	return id
}

// watch runs a step of the watches.
func (n *hand) watch(f func(*paxos.Output)) {
	n.step(func(out *paxos.Output) { n.Watch(n.time(), out, f) })
}

// pass lets time pass.
func (c *crew) pass(ms int64) {
	for range ms {
		c.now++
		queue := append(c.late, c.queue...)
		c.queue, c.late = nil, nil
		for _, env := range queue {
			pair := [2]string{min(env.From.Name, env.To.Name), max(env.From.Name, env.To.Name)}
			if c.stalled != nil && c.stalled(env) {
				c.late = append(c.late, env)
				continue
			}
			if c.muted[pair] || c.apart[pair] {
				continue
			}
			for _, n := range c.nodes {
				if n.name == env.To.Name {
					n.step(func(out *paxos.Output) { n.Step(n.time(), env, out) })
				}
			}
		}
		for _, n := range c.nodes {
			probed := n.probed
			n.probed = nil
			for _, node := range probed {
				if pair := [2]string{min(n.name, node), max(n.name, node)}; !c.muted[pair] && !c.apart[pair] {
					n.watch(func(out *paxos.Output) { n.w.Heard(node, out) })
				}
			}
			for id, r := range n.reads {
				if result, ended := n.results[id]; ended {
					delete(n.reads, id)
					n.watch(func(out *paxos.Output) { n.w.Got(r, result, true, out) })
				}
			}
			if n.due <= c.now {
				n.due = math.MaxInt64
				clocks := machine.Clocks{}
				for _, o := range c.nodes {
					clocks[o.name] = machine.ClockView{Ahead: 1000 * (c.ahead[o.name] - c.ahead[n.name])}
				}
				n.Clocks(clocks)
				n.step(func(out *paxos.Output) { n.Tick(n.time(), out) })
			}
		}
	}
}

// put puts a key with ties, and returns its rev.
func (n *hand) put(key paxos.Key, ties ...paxos.Tie) paxos.Rev {
	n.c.t.Helper()
	id := n.start(paxos.Request{Kind: paxos.Put, Key: key, Value: "v", Ties: ties})
	n.c.pass(10)
	require.True(n.c.t, n.results[id].Mine)
	return n.results[id].Entry.Rev
}

// told is what an owner was told, and when.
type told struct {
	*Holder
	n      *hand
	at     int64
	erased bool
}

func (n *hand) own(o Holder) *told {
	x := &told{Holder: &o, n: n}
	o.Prefix = prefix
	x.Told = func(erased bool) {
		require.Zero(n.c.t, x.at, "once")
		x.at, x.erased = n.c.now, erased
	}
	n.watch(func(out *paxos.Output) { n.w.AddHolder(x.Holder, out) })
	return x
}

func (n *hand) tie() paxos.Tie {
	return paxos.Tie{Kind: paxos.TieNode, Node: n.name, Creation: n.Acceptor.Creation(n.name)}
}

// stays checks that nobody is told for a while.
func (c *crew) stays(who ...*told) {
	c.t.Helper()
	c.pass(2 * ConfirmDefault)
	for _, x := range who {
		require.Zero(c.t, x.at, "%s is told too early", x.n.name)
	}
}

// within checks that owners are told in some time.
func (c *crew) within(ms int64, erased bool, who ...*told) {
	c.t.Helper()
	from := c.now
	c.pass(ms)
	for _, x := range who {
		require.NotZero(c.t, x.at, "%s is not told", x.n.name)
		require.Equal(c.t, erased, x.erased)
		require.GreaterOrEqual(c.t, x.at, from)
	}
}
