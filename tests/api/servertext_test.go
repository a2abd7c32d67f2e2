package api_test

import (
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// textActor sends the requests of text servers to another node.
type textActor struct {
	*apptest.Actor
	paxoskv.Servers
	// plain is the store without Text.
	plain *paxoskv.Store
}

func startTextActor(t *testing.T) textActor {
	cluster := apptest.Cluster(t, 2)
	servers := paxoskv.Servers{Node: cluster.Node(0).Name(), Timeout: expect.Timeout}
	return textActor{apptest.Spawn(t, cluster.Node(1)), servers.Text(), cluster.Store(0)}
}

func (a textActor) requireStored(t *testing.T, key, value string) {
	t.Helper()
	require.Equal(t, []byte(value), succeeding(t)(a.plain.Get(apptest.Context(t), []byte(key))).Value)
}

// awaitText returns the next message of type M, and skips the others.
func awaitText[M any](t *testing.T, a textActor) M {
	t.Helper()
	for {
		if m, ok := a.DecodeMessage(expect.Receive(t, "a message", a.Messages)).(M); ok {
			return m
		}
	}
}

func TestTextServersShareKeysWithOtherInterfaces(t *testing.T) {
	t.Parallel()
	a := startTextActor(t)
	e := storetest.ResultOf(t, a.Process, a.Set("p/a", "1", paxoskv.TTL(time.Hour)))
	e = storetest.ResultOf(t, a.Process, a.Swap(e, "2"))
	e = storetest.ResultOf(t, a.Process, a.RenewFor(e, 2*time.Hour))
	require.Equal(t, []any{"p/a", "2"}, []any{e.Key, e.Value})
	a.requireStored(t, "p/a", "2")
	tied := storetest.ResultOf(t, a.Process, a.Put("p/b", "b", paxoskv.TiedToKey("p/a")))
	require.Equal(t, []any{"p/a"}, tied.Ties.Keys)
	require.Equal(t, "b", storetest.ResultOf(t, a.Process, a.Get("p/b")).Value)
	require.Equal(t, tied.Rev, storetest.ResultOf(t, a.Process, a.Info("p/b"))[0].Rev)

	require.Len(t, storetest.ResultOf(t, a.Process, a.Keys("p/", nil)).Entries, 2)
	listed := storetest.ResultOf(t, a.Process, a.Range("p/", paxoskv.StartAfter("p/a")))
	require.Len(t, listed, 1)
	require.Equal(t, []any{"p/b", "b"}, []any{listed[0].Key, listed[0].Value})
	storetest.ResultOf(t, a.Process, a.Delete(listed[0]))
	storetest.ResultOf(t, a.Process, a.Release(e))
	require.Empty(t, storetest.ResultOf(t, a.Process, a.Range(nil)))

	storetest.ResultOf(t, a.Process, a.Commit(a.Txn().Set("p/c", "c").Set("p/d", "d")))
	a.requireStored(t, "p/c", "c")
	require.Equal(t, &paxoskv.ConditionError{Key: "p/c", Err: paxoskv.ErrChanged}, storetest.ErrorOf(a.Process, a.Commit(a.Txn().IfAbsent("p/c"))))
	require.ErrorIs(t, storetest.ErrorOf(a.Process, a.Commit(new(paxoskv.Txn).Set("p/c", "x"))), paxoskv.ErrInvalidValue)
	storetest.ResultOf(t, a.Process, a.DeleteKey("p/c"))
	require.ErrorIs(t, storetest.ErrorOf(a.Process, a.DeleteKey("p/c")), paxoskv.ErrNotFound)
	require.Equal(t, paxoskv.Deletion{Deleted: 1}, storetest.ResultOf(t, a.Process, a.DeletePrefix("p/")))

	succeeding(t)(a.plain.Set(apptest.Context(t), []byte("number"), 1))
	require.ErrorIs(t, storetest.ErrorOf(a.Process, a.Set("number", "1")), paxoskv.ErrRefused)
}

func TestTextServersLockAndRegisterTextKeys(t *testing.T) {
	t.Parallel()
	a, ctx := startTextActor(t), apptest.Context(t)
	rev := storetest.ResultOf(t, a.Process, a.Lock("lock", nil))
	a.requireStored(t, "lock", a.NodeName())
	storetest.ResultOf(t, a.Process, a.Unlock("lock", rev))
	rev = storetest.ResultOf(t, a.Process, a.TryLock("lock", "address"))
	a.requireStored(t, "lock", "address")
	require.NoError(t, a.plain.Text().DeleteKey(ctx, "lock"))
	require.Equal(t, paxoskv.MessageLost{Bucket: "PaxosKV", Key: "lock", Rev: rev, Err: paxoskv.ErrErased}, awaitText[paxoskv.MessageLost](t, a))

	storetest.ResultOf(t, a.Process, a.Register("name", a.Self()))
	pid, err := a.plain.Whereis(ctx, []byte("name"))
	require.NoError(t, err)
	require.Equal(t, []etf.Pid{a.Self(), a.Self()}, []etf.Pid{pid, storetest.ResultOf(t, a.Process, a.Whereis("name"))})
	storetest.ResultOf(t, a.Process, a.Unregister("name"))
	require.ErrorIs(t, storetest.ErrorOf(a.Process, a.Whereis("name")), paxoskv.ErrNotFound)

	storetest.ResultOf(t, a.Process, a.HoldName("held", paxoskv.NotifyOnLoss))
	require.NoError(t, a.plain.Unregister(ctx, []byte("held")))
	require.Equal(t, "held", awaitText[paxoskv.MessageNameLost](t, a).Name)
}

func TestTextServersWatchTextKeys(t *testing.T) {
	t.Parallel()
	type subscribe = func(paxoskv.Servers, any) paxoskv.Request[struct{}]
	for name, c := range map[string]struct{ watch, unwatch subscribe }{
		"key":    {paxoskv.Servers.Watch, paxoskv.Servers.Unwatch},
		"prefix": {paxoskv.Servers.WatchPrefix, paxoskv.Servers.UnwatchPrefix},
	} {
		t.Run(name, func(t *testing.T) {
			a := startTextActor(t)
			storetest.ResultOf(t, a.Process, a.Set("p/a", "1"))
			storetest.ResultOf(t, a.Process, c.watch(a.Servers, "p/a"))
			e := awaitText[paxoskv.MessageEvent](t, a)
			require.Equal(t, []any{paxoskv.Chosen, "p/a", "1"}, []any{e.Kind, e.Key, e.Value})

			storetest.ResultOf(t, a.Process, c.unwatch(a.Servers, "p/a"))
			storetest.ResultOf(t, a.Process, a.Set("p/a", "unwatched"))
			storetest.ResultOf(t, a.Process, a.Set("end", "end"))
			storetest.ResultOf(t, a.Process, a.Watch("end"))
			for e.Value != "end" {
				e = awaitText[paxoskv.MessageEvent](t, a)
				require.NotEqual(t, "unwatched", e.Value)
			}
		})
	}
}

// The second case is served by a relay on the actor's node.
func TestTextServersReportLossOfTextKey(t *testing.T) {
	t.Parallel()
	a := startTextActor(t)
	for key, tie := range map[string]paxoskv.PutOption{"held": paxoskv.TiedToPID(a.Self()), "leased": paxoskv.TTL(time.Hour)} {
		storetest.ResultOf(t, a.Process, a.WatchLoss(storetest.ResultOf(t, a.Process, a.Put(key, "v", tie))))
		storetest.ResultOf(t, a.Process, a.DeleteKey(key))
		lost := awaitText[paxoskv.MessageLost](t, a)
		require.Equal(t, key, lost.Key)
		require.ErrorIs(t, lost.Err, paxoskv.ErrErased)
	}
}
