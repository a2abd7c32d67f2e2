package driver

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/tests/expect"
)

// Five nodes of which only the first is connected to all. Each serves puts; but what is tied to one of the
// others would be erased by a quorum that has no connection to it, so there is none for that.
func TestNodesThatAreConnectedToOneMember(t *testing.T) {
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
		_, err := d.Begin(ctx, openScope, r, Return).Wait(ctx)
		return err
	}
	tied := func(d *Driver) error {
		return put(d, "tied", paxos.Tie{Kind: paxos.TieNode, Node: d.Name(), Creation: d.Creation(d.Name())})
	}
	until := paxos.Tie{Kind: paxos.TieTime, Deadline: time.Now().Add(time.Hour).UnixMilli()}
	generation := paxos.Tie{Kind: paxos.TieKey, Subject: "generation", Rev: paxos.Rev{Counter: 1 << 60}}
	cut(true)
	for i, d := range nodes[1:] {
		require.Eventually(t, func() bool { return drivertest.ConnectedMembers(d) == 2 && d.Serves() }, expect.Timeout, time.Millisecond)
		require.NoError(t, put(d, fmt.Sprint(i)))
		require.NoError(t, put(d, fmt.Sprint("timed ", i), until, generation), "no connection ends it")
		require.ErrorIs(t, tied(d), status.ErrNoQuorum)
		require.ErrorIs(t, d.Unfinished(context.DeadlineExceeded, true), status.ErrNoQuorum)
		require.NotErrorIs(t, d.Unfinished(context.DeadlineExceeded, false), status.ErrNoQuorum, "it was only slow")
	}
	cut(false)
	require.Eventually(t, func() bool { return tied(nodes[1]) == nil }, expect.Timeout, time.Millisecond)
}

// On ergo's own distribution nobody knows through whom a message came, so there is no way back to a node without a
// seat. It must not count on relays.
func TestNodeWithoutASeatHasNoRelays(t *testing.T) {
	net, nodes := newCluster(t, 5, 6)
	i := slices.IndexFunc(nodes, func(d *Driver) bool { _, _, voting := d.Membership(); return !voting })
	spare, others := nodes[i], slices.Delete(slices.Clone(nodes), i, i+1)
	for _, d := range others[1:] {
		net.SetCut(spare, d, true)
	}
	require.Eventually(t, func() bool { return !spare.Serves() }, expect.Timeout, time.Millisecond)
	require.Never(t, spare.Serves, 50*time.Millisecond, time.Millisecond)
}

// What is tied to another node that a quorum has lost must not be told to be put: it is erased at once.
func TestPutsTiedToNodesThatAQuorumHasLost(t *testing.T) {
	net, nodes := newCluster(t, 5, 5)
	for i, a := range nodes[1:] {
		for _, b := range nodes[1:][:i] {
			net.SetCut(a, b, true)
		}
	}
	b, c := nodes[1], nodes[2]
	require.Eventually(t, func() bool { return drivertest.ConnectedMembers(b) == 2 && b.Serves() }, expect.Timeout, time.Millisecond)
	ctx, cancel := context.WithTimeout(t.Context(), expect.Timeout)
	defer cancel()
	r := paxos.Request{Kind: paxos.Put, Key: keyOf("k"), Value: "\x83a\x01",
		Ties: []paxos.Tie{{Kind: paxos.TieNode, Node: c.Name(), Creation: c.Creation(c.Name())}}}
	_, err := b.Begin(ctx, openScope, r, Return).Wait(ctx)
	require.ErrorIs(t, err, status.ErrNoQuorum)
}
