package api_test

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// holdName holds a name for an actor on a node, through one of the two interfaces.
type holdName func(t *testing.T, kv *paxoskv.Store, a *apptest.Actor, name any, onLoss paxoskv.OnLoss) (paxoskv.Rev, error)

func holdByStore(t *testing.T, kv *paxoskv.Store, a *apptest.Actor, name any, onLoss paxoskv.OnLoss) (paxoskv.Rev, error) {
	return kv.HoldName(apptest.Context(t), name, a.Self(), onLoss)
}

// holdByServers uses the servers on a node; "" is the actor's.
func holdByServers(node string) holdName {
	return func(_ *testing.T, _ *paxoskv.Store, a *apptest.Actor, name any, onLoss paxoskv.OnLoss) (paxoskv.Rev, error) {
		return paxoskv.Servers{Node: node, Timeout: expect.Timeout}.HoldName(name, onLoss).Call(a)
	}
}

func eachHoldName(t *testing.T, test func(t *testing.T, hold holdName)) {
	for name, hold := range map[string]holdName{"Store": holdByStore, "Servers": holdByServers("")} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, hold)
		})
	}
}

// nextMessage returns the next message of an actor, which must be of type T.
func nextMessage[T any](t *testing.T, a *apptest.Actor) T {
	t.Helper()
	message := paxoskv.DecodeMessage(expect.Receive(t, "a message", a.Messages))
	require.IsType(t, *new(T), message)
	return message.(T)
}

// eraseName deletes the key of a name, and returns its fencing token.
func eraseName(t *testing.T, kv *paxoskv.Store, name any) paxoskv.Rev {
	t.Helper()
	e, err := kv.Get(apptest.Context(t), coord.NameKey(name))
	require.NoError(t, err)
	require.NoError(t, kv.Delete(apptest.Context(t), e))
	return e.Since
}

func TestHeldNameReportsEveryLoss(t *testing.T) {
	t.Parallel()
	eachHoldName(t, func(t *testing.T, hold holdName) {
		c, name := apptest.Cluster(t, 1), etf.Atom("cart")
		kv, first, second := c.Store(0), apptest.Spawn(t, c.Node(0)), apptest.Spawn(t, c.Node(0))
		rev, err := hold(t, kv, first, name, paxoskv.NotifyOnLoss)
		require.NoError(t, err)
		_, err = hold(t, kv, second, name, paxoskv.StopOnLoss)
		require.ErrorIs(t, err, paxoskv.ErrNameTaken)
		_, err = hold(t, kv, second, "other", paxoskv.OnLoss(7))
		require.ErrorIs(t, err, paxoskv.ErrInvalidValue)

		require.Equal(t, rev, eraseName(t, kv, name))
		lost := paxoskv.MessageNameLost{Bucket: "PaxosKV", Name: name, Err: paxoskv.ErrErased}
		require.Equal(t, lost, nextMessage[paxoskv.MessageNameLost](t, first))
		reclaimed := nextMessage[paxoskv.MessageNameReclaimed](t, first)
		require.Greater(t, reclaimed.Rev.Token, rev.Token)

		require.NoError(t, kv.Unregister(apptest.Context(t), name))
		require.Equal(t, lost, nextMessage[paxoskv.MessageNameLost](t, first))
		second.Do(t, func(p *gen.ServerProcess) (etf.Term, error) { p.SetTrapExit(true); return nil, nil })
		next, err := hold(t, kv, second, name, paxoskv.StopOnLoss)
		require.NoError(t, err)
		require.Greater(t, next.Token, reclaimed.Rev.Token)

		eraseName(t, kv, name)
		require.Equal(t, "name_lost", nextMessage[gen.MessageExit](t, second).Reason)
		expect.Receive(t, "the kill of a process that traps exits", second.Context().Done())
		storetest.AwaitName(t, kv, name, etf.Pid{})
		require.True(t, first.IsAlive())
	})
}

func TestHeldNameIsReportedBeforeSuccessorRegisters(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	eachHoldName(t, func(t *testing.T, hold holdName) {
		c := apptest.Cluster(t, 3)
		stopped, kept := apptest.Spawn(t, c.Node(0)), apptest.Spawn(t, c.Node(0))
		stoppedRev, err := hold(t, c.Store(0), stopped, "stopped", paxoskv.StopOnLoss)
		require.NoError(t, err)
		keptRev, err := hold(t, c.Store(0), kept, "kept", paxoskv.NotifyOnLoss)
		require.NoError(t, err)

		c.Partition(0)
		storetest.AwaitName(t, c.Store(1), "stopped", etf.Pid{})
		require.False(t, stopped.IsAlive())
		require.Len(t, kept.Messages, 1)
		require.ErrorIs(t, nextMessage[paxoskv.MessageNameLost](t, kept).Err, paxoskv.ErrNoQuorum)
		successor, err := hold(t, c.Store(1), apptest.Spawn(t, c.Node(1)), "stopped", paxoskv.StopOnLoss)
		require.NoError(t, err)
		require.Greater(t, successor.Token, stoppedRev.Token)

		storetest.AwaitName(t, c.Store(1), "kept", etf.Pid{})
		c.Heal()
		require.Greater(t, nextMessage[paxoskv.MessageNameReclaimed](t, kept).Rev.Token, keptRev.Token)
	})
}

func TestHeldNameOnRemoteServers(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c := apptest.Cluster(t, 3)
	a, hold := apptest.Spawn(t, c.Node(0)), holdByServers(c.Node(1).Name())
	_, err := hold(t, nil, a, "cart", paxoskv.StopOnLoss)
	require.ErrorIs(t, err, paxoskv.ErrInvalidValue)
	rev, err := hold(t, nil, a, "cart", paxoskv.NotifyOnLoss)
	require.NoError(t, err)
	require.Equal(t, rev, eraseName(t, c.Store(2), "cart"))
	require.ErrorIs(t, nextMessage[paxoskv.MessageNameLost](t, a).Err, paxoskv.ErrErased)
	require.Greater(t, nextMessage[paxoskv.MessageNameReclaimed](t, a).Rev.Token, rev.Token)
	c.Stop(1)
	expect.Eventually(t, "the actor learns that its servers are gone", func() (bool, any) {
		message := paxoskv.DecodeMessage(expect.Receive(t, "a message", a.Messages))
		return message == etf.Term(paxoskv.MessageDisconnected{Node: c.Node(1).Name()}), message
	})
}
