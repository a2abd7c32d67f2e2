package driver

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// awaitRelayedQuorum waits until a node reaches a quorum only through one relay. The cached state
// follows the connections with a delay, so Serves may describe the direct quorum until Quorum is
// false.
func awaitRelayedQuorum(t *testing.T, d *Driver) {
	t.Helper()
	expect.Eventually(t, "a quorum through the relay", func() bool {
		return drivertest.ConnectedMembers(d) == 2 && !d.Quorum() && d.Serves()
	})
}

// Only the first of five nodes is connected to all. An entry tied to another one would be erased by
// a quorum that is not connected to it, so such a put has no quorum.
func TestStarTopologyServesOnlyRelayablePuts(t *testing.T) {
	t.Parallel()
	net, nodes := newCluster(t, 5, 5)
	cut := func(yes bool) {
		for i, a := range nodes[1:] {
			for _, b := range nodes[1:][:i] {
				net.SetCut(a, b, yes)
			}
		}
	}
	put := func(d *Driver, key string, ties ...paxos.Tie) error {
		ctx, cancel := context.WithTimeout(t.Context(), expect.Timeout)
		defer cancel()
		r := paxos.Request{Kind: paxos.Put, Key: keyOf(key), Value: "\x83a\x01", Ties: ties}
		_, err := d.Begin(ctx, openScope, &r, Return).Wait(ctx)
		return err
	}
	tied := func(d *Driver) error {
		return put(d, "tied", paxos.Tie{Kind: paxos.TieNode, Node: d.Name(), Creation: d.Creation(d.Name())})
	}
	until := paxos.Tie{Kind: paxos.TieTime, Deadline: time.Now().Add(time.Hour).UnixMilli()}
	generation := paxos.Tie{Kind: paxos.TieKey, Subject: "generation", Rev: paxos.Rev{Counter: 1 << 60}}
	cut(true)
	for i, d := range nodes[1:] {
		awaitRelayedQuorum(t, d)
		require.NoError(t, put(d, fmt.Sprint(i)))
		require.NoError(t, put(d, fmt.Sprint("timed ", i), until, generation), "no connection ends it")
		require.ErrorIs(t, tied(d), status.ErrNoQuorum)
		require.ErrorIs(t, d.CancellationError(context.DeadlineExceeded, true), status.ErrNoQuorum)
		require.NotErrorIs(t, d.CancellationError(context.DeadlineExceeded, false), status.ErrNoQuorum, "it was only slow")
	}
	cut(false)
	expect.Eventually(t, "a tied put to succeed", func() bool { return tied(nodes[1]) == nil })
}

// The request of a swap does not show that it keeps a tie to its own node, and so needs a direct
// quorum.
func TestSwapThatKeepsLocalTieFailsAtOnceWithoutDirectQuorum(t *testing.T) {
	t.Parallel()
	net, nodes := newCluster(t, 4, 4)
	d := nodes[1]
	e, err := put(d, proposal{Key: "k", Value: 1, Ties: []paxos.Tie{{Kind: paxos.TieNode, Node: d.Name()}}})
	require.NoError(t, err)
	for _, other := range nodes[2:] { // too few to erase the key
		net.SetCut(d, other, true)
	}
	awaitRelayedQuorum(t, d)
	ctx, cancel := context.WithTimeout(t.Context(), expect.Timeout)
	defer cancel()
	_, err = d.Begin(ctx, openScope, &paxos.Request{Kind: paxos.Swap, Key: keyOf("k"), Rev: e.Rev, Value: "2"}, Return).Wait(ctx)
	require.ErrorIs(t, err, status.ErrNoQuorum)
	require.NoError(t, ctx.Err())
}

// On ergo's own network stack the relay of a message is unknown, so replies cannot be routed back
// to a spare.
func TestSpareUsesNoRelaysWithoutLinksFeature(t *testing.T) {
	t.Parallel()
	net, nodes := newCluster(t, 5, 6)
	i := slices.IndexFunc(nodes, func(d *Driver) bool { _, _, voting := d.Membership(); return !voting })
	spare, others := nodes[i], slices.Delete(slices.Clone(nodes), i, i+1)
	for _, d := range others[1:] {
		net.SetCut(spare, d, true)
	}
	expect.Eventually(t, "the spare to lose its quorum", func() bool { return !spare.Serves() })
	require.Never(t, spare.Serves, 50*time.Millisecond, time.Millisecond)
}

// The entry would be erased immediately, so the put must not succeed.
func TestPutTiedToNodeWithoutDirectQuorumFails(t *testing.T) {
	t.Parallel()
	net, nodes := newCluster(t, 5, 5)
	for i, a := range nodes[1:] {
		for _, b := range nodes[1:][:i] {
			net.SetCut(a, b, true)
		}
	}
	b, c := nodes[1], nodes[2]
	awaitRelayedQuorum(t, b)
	ctx, cancel := context.WithTimeout(t.Context(), expect.Timeout)
	defer cancel()
	r := paxos.Request{Kind: paxos.Put, Key: keyOf("k"), Value: "\x83a\x01",
		Ties: []paxos.Tie{{Kind: paxos.TieNode, Node: c.Name(), Creation: c.Creation(c.Name())}}}
	_, err := b.Begin(ctx, openScope, &r, Return).Wait(ctx)
	require.ErrorIs(t, err, status.ErrNoQuorum)
}
