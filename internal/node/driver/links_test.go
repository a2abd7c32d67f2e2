package driver

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// driverWithLinks is a store with a distribution that reports creations.
func driverWithLinks(t *testing.T) (*Driver, *drivertest.Node, *drivertest.Links, *drivertest.Monitor) {
	d, n, p := newDriver(t, 1)
	p.Discard(t)
	l := &drivertest.Links{}
	d.SetTransport(l)
	w := &drivertest.Monitor{}
	d.SetMonitor(w)
	return d, n, l, w
}

// The list of connected names is unchanged, but the peer has a new connection or a new creation.
func TestReconnectAndRestartAreDetectedBetweenChecks(t *testing.T) {
	d, n, l, w := driverWithLinks(t)
	n.Connect(d, "e@host")
	require.Zero(t, d.Creation("e@host"), "its link is just going")
	l.Set("e@host", 7, 1)
	n.Connect(d, "e@host")
	require.EqualValues(t, 7, d.Creation("e@host"), "from the handshake: it sends no Hello")
	require.Equal(t, []string{"e@host"}, w.Ups())

	n.Connect(d, "e@host")
	require.Equal(t, []string{"e@host"}, w.Ups(), "nothing is new")

	l.Set("e@host", 7, 2)
	n.Connect(d, "e@host")
	require.Equal(t, []string{"e@host", "e@host"}, w.Ups(), "monitors went with the old link")

	l.Set("e@host", 8, 3)
	n.Connect(d, "e@host")
	require.EqualValues(t, 8, d.Creation("e@host"))
	require.Len(t, w.Ups(), 3)

	n.Connect(d)
	require.Zero(t, d.Creation("e@host"))
	require.Empty(t, d.peers.Connections())
}

// peerDownHook is an observer that is called only for a lost connection.
type peerDownHook func()

func (h peerDownHook) OnPeerDown(string, *paxos.Output)                { h() }
func (peerDownHook) OnLearned(paxos.Learned, *paxos.Output)            {}
func (peerDownHook) OnMissed(paxos.Chosen, *paxos.Output)              {}
func (peerDownHook) OnMessage(*paxos.Envelope, *paxos.Output)          {}
func (peerDownHook) OnAdopted(*paxos.Output)                           {}
func (peerDownHook) OnErasureVote(paxos.Key, paxos.Rev, *paxos.Output) {}
func (peerDownHook) HasCandidate(paxos.Key) bool                       { return false }
func (peerDownHook) HasLocalCandidate(paxos.Key) bool                  { return false }
func (peerDownHook) HasTurn(paxos.Key) bool                            { return false }
func (peerDownHook) Tick(*paxos.Output)                                {}
func (peerDownHook) Due() int64                                        { return never }

// The watches call the listener when a connection is lost. Holding state at that point risks a
// deadlock.
func TestStateLockIsFreeDuringPeerDown(t *testing.T) {
	d, n, l, _ := driverWithLinks(t)
	losses, free := 0, false
	d.stepAndWait(func(n *machine.Node, _ *paxos.Output) {
		n.SetObserver(peerDownHook(func() {
			losses++
			if free = d.state.TryLock(); free {
				d.state.Unlock()
			}
		}))
	})
	l.Set("e@host", 7, 1)
	n.Connect(d, "e@host")
	n.Connect(d)
	require.Equal(t, 1, losses)
	require.True(t, free)
}

// startDial starts a dial immediately, and delivers the node's creation when the dial is over.
func startDial(d *Driver, name string, want uint32) <-chan uint32 {
	c, done := make(chan uint32, 1), d.Dial(name, want)
	go func() {
		if done != nil {
			<-done
		}
		c <- d.Creation(name)
	}()
	return c
}

func TestDialIsSharedAndEndsWithConnectionOrTimeout(t *testing.T) {
	d, n, l, _ := driverWithLinks(t)
	require.Zero(t, expect.Receive(t, "a dial that fails", startDial(d, "e@host", 0)))
	require.Equal(t, []string{"e@host"}, l.Dials())

	// Many who want the same node dial it once, and get the result from the network.
	dialled := make(chan struct{})
	l.OnDial = func(context.Context, string) error {
		l.Set("e@host", 7, 1)
		close(dialled)
		<-t.Context().Done() // it is not the end of the dial that tells
		return nil
	}
	var waiting []<-chan uint32
	for range 10 {
		waiting = append(waiting, startDial(d, "e@host", 0))
	}
	expect.Receive(t, "the dial", dialled)
	n.Connect(d, "e@host")
	for _, c := range waiting {
		require.EqualValues(t, 7, expect.Receive(t, "the link", c))
	}
	require.Len(t, l.Dials(), 2)

	require.EqualValues(t, 7, expect.Receive(t, "what is known", startDial(d, "e@host", 7)))
	require.EqualValues(t, 7, expect.Receive(t, "no other life is linked", startDial(d, "e@host", 6)))

	// package dist is ahead: the restarted node is connected, and the store has not
	// noticed. If the time to wait for that is over first, the question fails.
	l.OnDial = func(context.Context, string) error { return nil }
	for creation, start := uint32(8), time.Now(); ; creation++ {
		l.Set("e@host", creation, uint64(creation))
		began := time.Now()
		c := startDial(d, "e@host", creation)
		n.Connect(d, "e@host")
		late := time.Since(began) >= DialTimeout
		known := expect.Receive(t, "the new incarnation", c)
		if late && known == creation-1 && time.Since(start) < expect.Timeout {
			continue
		}
		require.Equal(t, creation, known)
		break
	}

	// If the store never notices a connection, the wait ends anyway.
	l.Set("gone@host", 9, 3)
	require.Zero(t, expect.Receive(t, "the end of its time", startDial(d, "gone@host", 9)))
}

func TestDialDoesNothingWithoutLinksFeature(t *testing.T) {
	d, n, _ := newDriver(t, 1)
	n.Connect(d, "e@host")
	require.Zero(t, expect.Receive(t, "the answer", startDial(d, "e@host", 0)))
}

// probeRecorder records the argument of Ease.
type probeRecorder struct {
	drivertest.Links
	how atomic.Pointer[func(peer string) (follows, loose bool)]
}

func (l *probeRecorder) Ease(how func(peer string) (follows, loose bool)) { l.how.Store(&how) }

// Only members must detect quickly that a node has stopped responding.
func TestSpareProbesOnlyMembersClosely(t *testing.T) {
	d, n, _ := newDriver(t, 3)
	l := &probeRecorder{}
	d.SetTransport(l)
	a, b, c := paxos.NodeID{Name: "a@host", Incarnation: 1}, paxos.NodeID{Name: "b@host", Incarnation: 1}, paxos.NodeID{Name: "c@host", Incarnation: 1}
	l.Set(c.Name, 7, 1)
	l.Set("erlang@host", 8, 2)
	n.Connect(d, c.Name, "erlang@host")
	hear := func(from paxos.NodeID, body paxos.Body) {
		d.post([]paxos.Envelope{{From: from, To: d.Self(), Body: body}})
	}
	hear(c, paxos.Hello{Size: 3, Creation: 7})
	await := func(peer string, follows, loose bool) { // post returns early if a timer is the combiner
		t.Helper()
		expect.Eventually(t, fmt.Sprintf("%s has follows %t and loose %t", peer, follows, loose), func() bool {
			f, s := (*l.how.Load())(peer)
			return f == follows && s == loose
		})
	}
	adopt := func(epoch paxos.Epoch, members ...paxos.NodeID) {
		cfg := paxos.Config{Cluster: 1, Epoch: epoch, Size: 3}
		for _, m := range members {
			cfg.Seats = append(cfg.Seats, paxos.Seat{Node: m, Since: epoch})
		}
		hear(a, paxos.ConfigChosen{Config: &cfg})
	}
	d.Tick()
	await(a.Name, false, false)

	adopt(1, a, b)
	await(a.Name, true, false)
	await(c.Name, false, true)
	await("erlang@host", false, false)

	adopt(2, a, b, d.Self())
	await(a.Name, false, false)
	await(c.Name, false, false)
}

func TestSweepDialsDisconnectedNodesOfTies(t *testing.T) {
	d, n, l, _ := driverWithLinks(t)
	l.Set("here@host", 7, 1)
	n.Connect(d, "here@host")
	drivertest.AwaitQuorum(t, d)
	pid := paxos.Tie{Kind: paxos.TiePID, Subject: "p", Node: "gone@host", Creation: 7}
	for key, tie := range []paxos.Tie{pid, {Kind: paxos.TieNode, Node: "away@host", Creation: 7}, {Kind: paxos.TieNode, Node: "here@host", Creation: 7}} {
		_, err := put(d, proposal{Key: key, Value: 1, Ties: []paxos.Tie{tie}})
		require.NoError(t, err)
	}
	d.Sweep()
	expect.Eventually(t, "both dials", func() bool { return len(l.Dials()) >= 2 })
	require.ElementsMatch(t, []string{"gone@host", "away@host"}, l.Dials())
}

// slowLinks blocks the first refresh.
type slowLinks struct {
	drivertest.Links
	looks        atomic.Int32
	looked, goOn chan struct{}
}

func (l *slowLinks) Ease(func(peer string) (follows, loose bool)) {
	if l.looks.Add(1) == 1 {
		close(l.looked)
		<-l.goOn
	}
}

func TestConcurrentRefreshesKeepLatestQuorumState(t *testing.T) {
	d := singleNode(t)
	l := &slowLinks{looked: make(chan struct{}), goOn: make(chan struct{})}
	d.SetTransport(l)
	first, second := make(chan struct{}), make(chan struct{})
	go func() {
		d.refresh()
		close(first)
	}()
	expect.Receive(t, "that the first one has looked", l.looked)
	go func() {
		d.shutdown(status.ErrClosed)
		close(second)
	}()
	select {
	case <-second:
	case <-time.After(10 * time.Millisecond): // it waits for the first one
	}
	close(l.goOn)
	expect.Receive(t, "the end of the first", first)
	expect.Receive(t, "the end of the second", second)
	require.False(t, d.Quorum())
}
