package observer

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
	"github.com/paxoskv/paxoskv/internal/paxos/lockqueue"
)

// lockCluster is a testCluster with clients that wait for the key k.
type lockCluster struct {
	*testCluster
	// nodes are the coordinator of k, the member that would succeed it, the third member and the
	// spare.
	nodes   []*testNode
	clients []*lockClient
}

// The indexes of lockCluster.nodes.
const (
	coordinator = iota
	successor
	third
	onSpare
)

// lockClient puts the key in each of its turns, as package bucket does.
type lockClient struct {
	lockqueue.Waiter
	n       *testNode
	process paxos.Tie
	hasTurn bool
	// put is the running put, or 0. puts counts them.
	put  paxos.OpID
	puts int
	// acquired is the rev of its entry, or zero.
	acquired paxos.Rev
}

func newLockCluster(t *testing.T) *lockCluster {
	c := &lockCluster{testCluster: newCluster(t)}
	c.exchangeCapabilities(paxos.CapLocks)
	members, spare := c.seated()
	for up := members[0].Member.Up(); len(up) > 0; {
		first := paxos.Coordinator(k, up)
		c.nodes = append(c.nodes, c.Nodes[first.Name])
		up = slices.DeleteFunc(up, func(m paxos.NodeID) bool { return m == first })
	}
	c.nodes = append(c.nodes, spare)
	return c
}

// lock adds a client on a node, and runs until it holds the key or waits for it.
func (c *lockCluster) lock(node int) *lockClient {
	x := &lockClient{n: c.nodes[node], process: c.nodes[node].tie()}
	x.process.Kind, x.process.Subject = paxos.TiePID, fmt.Sprint("p", len(c.clients))
	x.Waiter = lockqueue.Waiter{Prefix: prefix, Key: k, Client: x}
	c.clients = append(c.clients, x)
	x.n.step(func(out *paxos.Output) { x.n.in.AddWaiter(x.n.time(), &x.Waiter, paxos.Rev{}, out) })
	c.run(2 * confirm.WatchDelay)
	return x
}

// run lets time pass. The clients react without a delay.
func (c *lockCluster) run(ms int64) {
	for range ms {
		c.stepClients()
		c.pass(1)
		c.stepClients()
	}
}

func (c *lockCluster) stepClients() {
	for _, x := range c.clients {
		switch r, ended := c.Results[x.put]; {
		case ended && r.Mine:
			x.put, x.acquired = 0, r.Entry.Rev
			x.n.step(func(out *paxos.Output) { x.n.in.RemoveWaiter(x.n.time(), &x.Waiter, x.acquired, out) })
		case ended:
			x.put = 0
			x.n.step(func(out *paxos.Output) { x.n.in.Requeue(x.n.time(), &x.Waiter, r.Entry.Rev, out) })
		case x.hasTurn:
			x.hasTurn, x.puts = false, x.puts+1
			x.put = x.n.start(paxos.Request{Kind: paxos.Put, Key: k, Value: "v", Ties: []paxos.Tie{x.process}})
		}
	}
}

// delaysUntilHeld returns the number of message delays until a client holds the key.
func (c *lockCluster) delaysUntilHeld(x *lockClient) (delays int) {
	c.t.Helper()
	for ; x.acquired.IsZero(); delays++ {
		require.Less(c.t, delays, 100, "the client on %s does not get the key", x.n.name)
		c.run(1)
	}
	return delays
}

func (x *lockClient) release() {
	x.n.start(paxos.Request{Kind: paxos.Release, Key: k, Rev: x.acquired})
}

func (x *lockClient) exit() {
	x.n.step(func(out *paxos.Output) { x.n.Gone(x.n.time(), []paxos.Tie{x.process}, out) })
}

func (x *lockClient) stopNode() { x.n.c.Stop(x.n.name) }

// memberOrders are the permutations of the members.
var memberOrders = [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}}

// The oldest waiter on a member gets the key after one message of the erasure and the round trip of
// its put, whichever member is the coordinator, and whether or not the third member has a waiter.
func TestHandoffTakesThreeMessageDelays(t *testing.T) {
	for name, end := range map[string]func(*lockClient){
		"release": (*lockClient).release, "process exit": (*lockClient).exit, "node failure": (*lockClient).stopNode,
	} {
		for _, order := range memberOrders {
			for _, nodes := range [][]int{order[:2], order} {
				if name == "node failure" && len(nodes) == 3 {
					continue // see TestFailoverTakesOneRoundTrip
				}
				t.Run(fmt.Sprint(name, nodes), func(t *testing.T) {
					c := newLockCluster(t)
					for _, node := range nodes {
						c.lock(node)
					}
					end(c.clients[0])
					require.LessOrEqual(t, c.delaysUntilHeld(c.clients[1]), 3)
				})
			}
		}
	}
}

// If every member has a waiter, a put replaces the entry of a failed node in one round trip. It is
// the oldest waiter's, unless that node was also the coordinator: its successor cannot know the
// order yet.
func TestFailoverTakesOneRoundTrip(t *testing.T) {
	for _, order := range memberOrders {
		t.Run(fmt.Sprint(order), func(t *testing.T) {
			c := newLockCluster(t)
			holder, next, last := c.lock(order[0]), c.lock(order[1]), c.lock(order[2])
			if order[0] == coordinator && order[2] == successor {
				next, last = last, next
			}
			holder.stopNode()
			require.Equal(t, 2, c.delaysUntilHeld(next))
			c.run(100)
			next.release()
			require.Equal(t, 3, c.delaysUntilHeld(last))
		})
	}
}

// A spare does not vote on the erasure, so it needs one more message: from the coordinator.
func TestSpareGetsItsTurnFromCoordinator(t *testing.T) {
	c := newLockCluster(t)
	holder, next := c.lock(third), c.lock(onSpare)
	before := next.puts
	holder.release()
	c.run(2)
	require.Equal(t, before+1, next.puts)
	c.delaysUntilHeld(next)
}

// The new coordinator knows of its own waiter first, and has to revoke its turn when the older one
// is reported.
func TestOrderSurvivesCoordinatorFailure(t *testing.T) {
	c := newLockCluster(t)
	holder, older, newer := c.lock(third), c.lock(third), c.lock(successor)
	c.Stop(c.nodes[coordinator].name)
	c.run(100)
	before := newer.puts
	holder.release()
	c.delaysUntilHeld(older)
	c.run(100)
	require.Equal(t, before, newer.puts)
	older.release()
	require.Equal(t, 3, c.delaysUntilHeld(newer))
}

// A turn that is given in advance does not time out while the key is held, and passes on if its
// waiter gives up.
func TestTurnInAdvanceLastsUntilWaiterLeaves(t *testing.T) {
	c := newLockCluster(t)
	holder, leaving, next, last := c.lock(coordinator), c.lock(successor), c.lock(third), c.lock(coordinator)
	leaving.n.step(func(out *paxos.Output) {
		leaving.n.in.RemoveWaiter(leaving.n.time(), &leaving.Waiter, paxos.Rev{}, out)
	})
	require.True(t, leaving.n.w.tracker.IsIdle())
	c.run(4 * validity)
	holder.release()
	require.Equal(t, 3, c.delaysUntilHeld(next))
	require.Zero(t, last.puts)
}

// A waiter whose node expects an erasure that does not happen puts and finds the entry.
// It must not get the next turn in advance, because that
// would start at once too.
func TestEntryThatSurvivesTurnIsAwaitedByCoordinator(t *testing.T) {
	c := newLockCluster(t)
	holder, next := c.lock(coordinator), c.lock(third)
	before := next.puts
	next.n.step(func(out *paxos.Output) { next.n.w.OnErasureVote(k, holder.acquired, out) })
	c.run(100)
	require.Equal(t, before+1, next.puts)
	require.False(t, next.n.w.HasCandidate(k))
	holder.release()
	c.delaysUntilHeld(next)
}

// The reply to a repeated report repeats the turn, so its loss does not delay a later handoff.
func TestLostTurnInAdvanceIsRepeated(t *testing.T) {
	c := newLockCluster(t)
	holder := c.lock(coordinator)
	c.stalled = func(e paxos.Envelope) bool { _, is := e.Body.(paxos.Proceed); return is }
	next := c.lock(third)
	c.Queue, c.stalled = slices.DeleteFunc(c.Queue, c.stalled), nil
	require.False(t, next.n.w.HasCandidate(k))
	c.run(validity)
	holder.release()
	require.Equal(t, 3, c.delaysUntilHeld(next))
}

// A read that finds the members in disagreement runs a round, which can preempt the put of the next
// holder. No other waiter puts meanwhile, so a backoff would only leave the lock free.
func TestPutInItsTurnRepeatsPreemptedRoundAtOnce(t *testing.T) {
	c := newLockCluster(t)
	holder, next := c.lock(coordinator), c.lock(third)
	holder.release()
	for next.put == 0 {
		c.run(1)
	}
	reader, cfg := c.nodes[successor].ProposerID(), next.n.Member.Config()
	ballot := paxos.Ballot{Counter: next.n.Counter() + 1, Proposer: reader}
	for _, n := range c.nodes[:third] {
		c.Deliver(paxos.Envelope{From: reader, To: n.Member.Self(), Cluster: cfg.Cluster, Epoch: cfg.Epoch, Body: paxos.Prepare{Key: k, Ballot: ballot}})
	}
	require.Equal(t, 6, c.delaysUntilHeld(next), "the rejected fast round, and the two phases of the next")
}

// The report of a new holder can overtake its entry on the way to the coordinator or to the next
// waiter.
func TestCandidateOnLaggingMemberDoesNotRead(t *testing.T) {
	c := newLockCluster(t)
	first := c.lock(successor)
	n := c.nodes[third]
	c.stalled = func(e paxos.Envelope) bool { return e.To.Name == n.name }
	first.release()
	c.run(3)
	rev := c.nodes[successor].put(k, c.nodes[successor].tie())
	lookout := confirm.MakeLookout(nil, confirm.Target{Prefix: prefix, Key: k, Rev: rev}, true)
	n.step(func(out *paxos.Output) { n.w.tracker.AddLookout(n.w.now, &lookout, out) })
	require.Empty(t, n.reads)

	// If the member never receives the entry or its erasure, the watch of the key ends the wait.
	c.nodes[successor].start(paxos.Request{Kind: paxos.Release, Key: k, Rev: rev})
	c.pass(3)
	c.Queue, c.stalled = nil, nil
	require.False(t, n.w.tracker.IsIdle())
	c.pass(2 * confirm.WatchDelay)
	require.True(t, n.w.tracker.IsIdle())
}

// The waiter has its turn, but has not put yet. The coordinator does not store the entry of the
// node that overtakes it.
func TestCoordinatorNotifiesOvertakingNodeWhoseEntryItMissed(t *testing.T) {
	c := newLockCluster(t)
	holder, waiter := c.lock(third), c.lock(successor)
	holder.release()
	c.pass(10)
	require.True(t, waiter.hasTurn)

	n, rival := c.nodes[coordinator], c.nodes[onSpare].ProposerID()
	cfg, chosen := n.Member.Config(), paxos.Chosen{Key: k, Ballot: paxos.Ballot{Counter: n.Counter() + 1, Proposer: rival}}
	n.step(func(out *paxos.Output) {
		n.Step(n.time(), paxos.Envelope{From: rival, To: n.Member.Self(), Cluster: cfg.Cluster, Epoch: cfg.Epoch, Body: chosen}, out)
		require.True(t, slices.ContainsFunc(out.Messages, func(e paxos.Envelope) bool {
			return e.To == rival && e.Body == paxos.Contended{Key: k}
		}))
	})
}
