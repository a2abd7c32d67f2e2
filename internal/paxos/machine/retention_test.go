package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const cartKey paxos.Key = "\x01b\x83\x68\x02\x77\x0epaxos_kv_names\x77\x04cart"

const minute = 60_000

// naming is a cluster of the members a, b and c, and the spare s, on which a process has a name.
type naming struct {
	*lab
	first, second paxos.Request
}

func newNaming(t *testing.T) *naming {
	l := running(t, 3, "a", "b", "c")
	l.start("s", 1, 3)
	claim := func(node string) paxos.Request {
		process := paxos.Tie{Kind: paxos.TiePID, Subject: "process on " + node, Node: node, Creation: 1}
		return paxos.Request{Kind: paxos.Put, Key: cartKey, Value: paxos.Value(process.Subject), Ties: []paxos.Tie{process}}
	}
	n := &naming{lab: l, first: claim("s"), second: claim("b")}
	n.pass(paxos.DefaultTiming.StartupGrace)
	require.True(t, n.op("s", n.first).Mine)
	return n
}

// pass advances the time, with a sweep every second.
func (n *naming) pass(ms int64) {
	for end := n.Now + ms; n.Now < end; n.Run(1000) {
		for _, node := range n.All() {
			n.Input(node, func(out *paxos.Output) { node.Sweep(n.Time(node), out) })
			n.Input(node, func(out *paxos.Output) { node.CollectHeld(n.Time(node), 100, out) })
		}
	}
}

// partition disconnects the spare, and waits until its name is erased.
func (n *naming) partition() {
	for _, member := range []string{"a", "b", "c"} {
		n.Partition(n.Nodes["s"], n.Nodes[member])
	}
	n.pass(3000)
	require.Equal(n.t, paxos.NotFound, n.op("a", paxos.Request{Kind: paxos.Get, Key: cartKey}).Kind)
}

// reclaim reconnects the spare, and returns the result of its reclaim.
func (n *naming) reclaim() paxos.Result {
	for _, member := range []string{"a", "b", "c"} {
		n.Connect(n.Nodes["s"], n.Nodes[member])
	}
	n.pass(2000)
	r := n.first
	r.Reclaim = true
	return n.op("s", r)
}

// exit reports the exit of the process of a claim to all nodes.
func (n *naming) exit(claim paxos.Request) {
	for _, node := range n.All() {
		n.Input(node, func(out *paxos.Output) { node.Gone(n.Time(node), claim.Ties[:1], out) })
	}
}

func (n *naming) requireNoRecords() {
	n.t.Helper()
	for _, node := range n.All() {
		require.Nil(n.t, node.Acceptor.Entry(cartKey), "the tombstone is not collected on %s", node.id)
		require.Empty(n.t, node.retention.found.Items, "the age is not forgotten")
	}
}

func TestNameReturnsAfterUndisputedPartitions(t *testing.T) {
	for name, during := range map[string]func(*naming){
		"ten minutes": func(n *naming) { n.pass(10 * minute) },
		"a clock jumps": func(n *naming) {
			n.ClockOffset["a"] += 60 * minute
			n.pass(minute)
		},
		"every member is replaced": func(n *naming) {
			for _, member := range []string{"a", "b", "c"} {
				next := n.Nodes[member].id.Incarnation + 1
				n.Stop(member)
				n.start(member, next, 3)
				n.pass(minute)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNaming(t)
			for range 2 {
				n.partition()
				during(n)
				require.True(t, n.reclaim().Mine, "the name did not return")
			}
		})
	}
}

// The name is erased again before a sweep has seen that it had returned.
func TestEachTombstoneHasItsOwnRetention(t *testing.T) {
	n := newNaming(t)
	n.partition()
	n.pass(10 * minute)
	n.op("s", paxos.Request{Kind: paxos.Release, Key: cartKey, Rev: n.reclaim().Entry.Rev})
	n.pass(10 * minute)
	require.True(t, n.reclaim().Mine, "the name did not return")
}

func TestNameDoesNotReturnAfterAnotherHolder(t *testing.T) {
	for name, then := range map[string]func(*naming){
		"it has just exited": func(n *naming) {
			n.exit(n.second)
			n.Partition(n.Nodes["a"], n.Nodes["c"]) // delays the collection
		},
		"its tombstone is collected": func(n *naming) {
			n.exit(n.second)
			n.pass(10_000)
			n.requireNoRecords()
		},
		"its tombstone is retained": func(n *naming) {
			held := n.op("b", paxos.Request{Kind: paxos.Get, Key: cartKey})
			n.op("b", paxos.Request{Kind: paxos.Release, Key: cartKey, Rev: held.Entry.Rev})
			n.pass(10_000)
		},
		"it still runs": func(*naming) {},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNaming(t)
			n.partition()
			require.True(t, n.op("b", n.second).Mine)
			then(n)
			require.False(t, n.reclaim().Mine, "the name returned silently")
		})
	}
}

func TestNameDoesNotReturnInNewCluster(t *testing.T) {
	n := newNaming(t)
	n.partition()
	for _, node := range []string{"a", "b", "c", "s"} {
		n.Stop(node)
	}
	for _, member := range []string{"a", "b", "c"} {
		n.start(member, 2, 3)
	}
	n.pass(5000)
	n.start("s", 1, 3)
	require.Equal(t, paxos.NotFound, n.reclaim().Kind, "the name returned silently")
}

func TestRetainedTombstoneIsQuietAndThenCollected(t *testing.T) {
	n := newNaming(t)
	n.partition()
	n.Route = func(e paxos.Envelope) bool {
		_, isQuery := e.Body.(paxos.Query)
		require.False(t, isQuery, "a retained tombstone causes messages")
		return n.Reachable(e.From.Name, e.To.Name)
	}
	n.pass(paxos.NameRetention - minute)
	n.Route = nil
	n.pass(2 * minute)
	n.requireNoRecords()
	require.Equal(t, paxos.NotFound, n.reclaim().Kind)
}

// A sweep finds an ordinary tombstone, and the name is registered and erased again before its
// collect starts.
func TestCollectOfEarlierTombstoneKeepsRetainedOne(t *testing.T) {
	n := newNaming(t)
	n.partition()
	for _, member := range []string{"a", "b", "c"} {
		n.op(member, paxos.Request{Kind: paxos.CollectTombstone, Key: cartKey})
	}
	n.pass(5000)
	require.True(t, n.reclaim().Mine, "the name did not return")
}

// A name of a process on another node than its registration's, or in an emptiable bucket, is also
// tied to a key.
func TestOnlyNameOfRunningProcessIsRetained(t *testing.T) {
	withAnchor := func(t *testing.T) (*naming, paxos.Request) {
		n := newNaming(t)
		n.op("s", paxos.Request{Kind: paxos.Release, Key: cartKey, Rev: n.Nodes["a"].Acceptor.Entry(cartKey).Rev})
		anchor := n.op("a", paxos.Request{Kind: paxos.Put, Key: "anchor", Ties: []paxos.Tie{paxos.Mutable}}).Entry
		n.first.Ties = append(n.first.Ties, paxos.Tie{Kind: paxos.TieKey, Subject: "anchor", Rev: anchor.Rev})
		require.True(t, n.op("s", n.first).Mine)
		return n, paxos.Request{Kind: paxos.Release, Key: "anchor", Rev: anchor.Rev}
	}
	t.Run("the key is erased", func(t *testing.T) {
		n, release := withAnchor(t)
		n.op("a", release)
		n.pass(minute)
		require.True(t, n.Nodes["a"].Acceptor.Entry(cartKey).IsRetained(), "the tombstone is not retained")
	})
	t.Run("the process exits", func(t *testing.T) {
		n, _ := withAnchor(t)
		n.exit(n.first)
		n.pass(10_000)
		n.requireNoRecords()
	})
	t.Run("the name is unregistered", func(t *testing.T) {
		n := newNaming(t)
		n.op("a", paxos.Request{Kind: paxos.Release, Key: cartKey, Rev: n.Nodes["a"].Acceptor.Entry(cartKey).Rev, Relinquished: true})
		n.pass(10_000)
		n.requireNoRecords()
	})
}

// The tombstone of a name has a value, unlike the delete that has created it.
func TestRetriedDeleteOfNameDoesNotDenyItsEffect(t *testing.T) {
	n := newNaming(t)
	r := paxos.Request{Kind: paxos.Delete, Key: cartKey, Rev: n.Nodes["a"].Acceptor.Entry(cartKey).Rev}
	deleted := n.op("a", r).Entry
	r.Earlier = paxos.Window{From: deleted.Rev.Counter - 1, To: deleted.Rev.Counter}
	require.Equal(t, paxos.Indeterminate, n.op("b", r).Kind, "the delete denies its effect")
	require.True(t, n.reclaim().Mine, "the name did not return")
}
