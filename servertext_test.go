package paxoskv_test

import (
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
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

func resultOf[T any](t *testing.T, a textActor, r paxoskv.Request[T]) T {
	t.Helper()
	result, err := r.Call(a.Actor)
	require.NoError(t, err)
	return result
}

func errorOf[T any](a textActor, r paxoskv.Request[T]) error {
	_, err := r.Call(a.Actor)
	return err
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
	a := startTextActor(t)
	e := resultOf(t, a, a.Set("p/a", "1", paxoskv.TTL(time.Hour)))
	e = resultOf(t, a, a.Swap(e, "2"))
	e = resultOf(t, a, a.RenewFor(e, 2*time.Hour))
	require.Equal(t, []any{"p/a", "2"}, []any{e.Key, e.Value})
	a.requireStored(t, "p/a", "2")
	tied := resultOf(t, a, a.Put("p/b", "b", paxoskv.TiedToKey("p/a")))
	require.Equal(t, []any{"p/a"}, tied.Ties.Keys)
	require.Equal(t, "b", resultOf(t, a, a.Get("p/b")).Value)
	require.Equal(t, tied.Rev, resultOf(t, a, a.Info("p/b"))[0].Rev)

	require.Len(t, resultOf(t, a, a.Keys("p/", nil)).Entries, 2)
	listed := resultOf(t, a, a.Range("p/", paxoskv.StartAfter("p/a")))
	require.Len(t, listed, 1)
	require.Equal(t, []any{"p/b", "b"}, []any{listed[0].Key, listed[0].Value})
	resultOf(t, a, a.Delete(listed[0]))
	resultOf(t, a, a.Release(e))
	require.Empty(t, resultOf(t, a, a.Range(nil)))

	resultOf(t, a, a.Commit(a.Txn().Set("p/c", "c").Set("p/d", "d")))
	a.requireStored(t, "p/c", "c")
	require.Equal(t, &paxoskv.ConditionError{Key: "p/c", Err: paxoskv.ErrChanged}, errorOf(a, a.Commit(a.Txn().IfAbsent("p/c"))))
	require.ErrorIs(t, errorOf(a, a.Commit(new(paxoskv.Txn).Set("p/c", "x"))), paxoskv.ErrInvalidValue)
	resultOf(t, a, a.DeleteKey("p/c"))
	require.ErrorIs(t, errorOf(a, a.DeleteKey("p/c")), paxoskv.ErrNotFound)
	require.Equal(t, paxoskv.Deletion{Deleted: 1}, resultOf(t, a, a.DeletePrefix("p/")))

	succeeding(t)(a.plain.Set(apptest.Context(t), []byte("number"), 1))
	require.ErrorIs(t, errorOf(a, a.Set("number", "1")), paxoskv.ErrRefused)
}

func TestTextServersLockAndRegisterTextKeys(t *testing.T) {
	a, ctx := startTextActor(t), apptest.Context(t)
	rev := resultOf(t, a, a.Lock("lock", nil))
	a.requireStored(t, "lock", a.NodeName())
	resultOf(t, a, a.Unlock("lock", rev))
	rev = resultOf(t, a, a.TryLock("lock", "address"))
	a.requireStored(t, "lock", "address")
	require.NoError(t, a.plain.Text().DeleteKey(ctx, "lock"))
	require.Equal(t, paxoskv.MessageLost{Bucket: "PaxosKV", Key: "lock", Rev: rev, Err: paxoskv.ErrErased}, awaitText[paxoskv.MessageLost](t, a))

	resultOf(t, a, a.Register("name", a.Self()))
	pid, err := a.plain.Whereis(ctx, []byte("name"))
	require.NoError(t, err)
	require.Equal(t, []etf.Pid{a.Self(), a.Self()}, []etf.Pid{pid, resultOf(t, a, a.Whereis("name"))})
	resultOf(t, a, a.Unregister("name"))
	require.ErrorIs(t, errorOf(a, a.Whereis("name")), paxoskv.ErrNotFound)

	resultOf(t, a, a.HoldName("held", paxoskv.NotifyOnLoss))
	require.NoError(t, a.plain.Unregister(ctx, []byte("held")))
	require.Equal(t, "held", awaitText[paxoskv.MessageNameLost](t, a).Name)
}

func TestTextServersWatchTextKeys(t *testing.T) {
	type subscribe = func(paxoskv.Servers, any) paxoskv.Request[struct{}]
	for name, c := range map[string]struct{ watch, unwatch subscribe }{
		"key":    {paxoskv.Servers.Watch, paxoskv.Servers.Unwatch},
		"prefix": {paxoskv.Servers.WatchPrefix, paxoskv.Servers.UnwatchPrefix},
	} {
		t.Run(name, func(t *testing.T) {
			a := startTextActor(t)
			resultOf(t, a, a.Set("p/a", "1"))
			resultOf(t, a, c.watch(a.Servers, "p/a"))
			e := awaitText[paxoskv.MessageEvent](t, a)
			require.Equal(t, []any{paxoskv.Chosen, "p/a", "1"}, []any{e.Kind, e.Key, e.Value})

			resultOf(t, a, c.unwatch(a.Servers, "p/a"))
			resultOf(t, a, a.Set("p/a", "unwatched"))
			resultOf(t, a, a.Set("end", "end"))
			resultOf(t, a, a.Watch("end"))
			for e.Value != "end" {
				e = awaitText[paxoskv.MessageEvent](t, a)
				require.NotEqual(t, "unwatched", e.Value)
			}
		})
	}
}

// The second case is served by a relay on the actor's node.
func TestTextServersReportLossOfTextKey(t *testing.T) {
	a := startTextActor(t)
	for key, tie := range map[string]paxoskv.PutOption{"held": paxoskv.TiedToPID(a.Self()), "leased": paxoskv.TTL(time.Hour)} {
		resultOf(t, a, a.WatchLoss(resultOf(t, a, a.Put(key, "v", tie))))
		resultOf(t, a, a.DeleteKey(key))
		lost := awaitText[paxoskv.MessageLost](t, a)
		require.Equal(t, key, lost.Key)
		require.ErrorIs(t, lost.Err, paxoskv.ErrErased)
	}
}
