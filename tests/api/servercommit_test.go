package api_test

import (
	"errors"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestServersCommit(t *testing.T) {
	t.Parallel()
	cluster := apptest.Cluster(t, 2)
	kv, ctx, actor := cluster.Store(0), apptest.Context(t), apptest.Spawn(t, cluster.Node(1))
	servers := paxoskv.Servers{Node: cluster.Node(0).Name(), Timeout: expect.Timeout}
	commit := func(tx *paxoskv.Txn) error {
		_, err := servers.Commit(tx).Call(actor)
		return err
	}
	get := func(kv *paxoskv.Store, key any) paxoskv.Entry {
		e, err := kv.Get(ctx, key)
		require.NoError(t, err)
		return e
	}
	requireFalse := func(tx *paxoskv.Txn, key any, reason error) {
		t.Helper()
		require.Equal(t, &paxoskv.ConditionError{Key: key, Err: reason}, commit(tx))
	}

	require.NoError(t, commit(new(paxoskv.Txn).Create("leader", 1, paxoskv.TiedToPID(actor.Self()), paxoskv.TTL(time.Hour)).Set("a", 1).Set("b", 2)))
	leader, a, b := get(kv, "leader"), get(kv, "a"), get(kv, "b")
	require.Equal(t, []etf.Pid{actor.Self()}, leader.Ties.PIDs)
	require.False(t, leader.Ties.Until.IsZero())
	require.NoError(t, commit(new(paxoskv.Txn).IfHeld("leader", leader.Since.Token).IfUnchanged(a).IfAbsent("c").Set("a", 3).Delete("b")))
	requireFalse(new(paxoskv.Txn).Set("c", 1).IfUnchanged(a), "a", paxoskv.ErrChanged)
	requireFalse(new(paxoskv.Txn).IfUnchanged(b), "b", paxoskv.ErrNotFound)
	type account struct{ ID uint8 }
	for _, key := range []any{[]byte("binary"), account{1}, int8(1)} {
		requireFalse(new(paxoskv.Txn).Set("a", 4).IfHeld(key, 1), key, paxoskv.ErrErased)
	}

	t.Run("terms arrive unchanged", func(t *testing.T) {
		var deep any = 1
		for range term.MaxDepth - 1 {
			deep = etf.Tuple{deep}
		}
		for _, v := range []any{term.Map{{Key: []byte("k"), Value: 1}}, etf.ListImproper{1, 2}, etf.List{}, deep} {
			require.NoError(t, commit(new(paxoskv.Txn).Set(v, v)))
			require.Equal(t, v, get(kv, v).Value)
			requireFalse(new(paxoskv.Txn).IfAbsent(v), v, paxoskv.ErrChanged)
		}
	})
	t.Run("text", func(t *testing.T) {
		require.NoError(t, commit(kv.Text().Txn().Set("text", "v")))
		require.Equal(t, []byte("v"), get(kv, []byte("text")).Value)
		requireFalse(kv.Text().Txn().IfAbsent("text"), "text", paxoskv.ErrChanged)
		require.NoError(t, commit(new(paxoskv.Txn).Set([]byte("text"), 1)))
		require.ErrorIs(t, commit(kv.Text().Txn().Set("text", "v")), paxoskv.ErrRefused)
	})
	t.Run("a request keeps its steps", func(t *testing.T) {
		value := []byte("first")
		tx := new(paxoskv.Txn).Set("kept", value)
		r := servers.Commit(tx)
		tx.IfHeld("kept", 1)
		clear(value)
		_, err := r.Call(actor)
		require.NoError(t, err)
		require.Equal(t, []byte("first"), get(kv, "kept").Value)
	})
	t.Run("invalid", func(t *testing.T) {
		require.ErrorIs(t, commit(new(paxoskv.Txn).Set("a", make(chan int))), paxoskv.ErrBadTerm)
		require.ErrorIs(t, commit(new(paxoskv.Txn).Create("c", 1, paxoskv.TiedToKey(make(chan int)))), paxoskv.ErrBadTerm)
		require.ErrorIs(t, commit(new(paxoskv.Txn).Create("c", 1, paxoskv.TTL(-1))), paxoskv.ErrInvalidValue)
		require.ErrorIs(t, commit(new(paxoskv.Txn).Create("c", 1, paxoskv.TiedToKey("absent"))), paxoskv.ErrInvalidValue)
		require.ErrorIs(t, commit(new(paxoskv.Txn).Set("a", 4).Delete("a")), paxoskv.ErrInvalidValue)
		require.ErrorIs(t, new(paxoskv.Txn).Set("a", 4).Commit(ctx), paxoskv.ErrInvalidValue)
		long := new(paxoskv.Txn)
		for i := range 129 {
			long.Set(i, i)
		}
		require.ErrorIs(t, commit(long), paxoskv.ErrTooLarge)
	})
	require.Equal(t, 3, get(kv, "a").Value)
}

// scriptedProposer passes each call to a function, and is otherwise an empty gen_server.
type scriptedProposer struct {
	gen.Server
	onCall func() (etf.Term, gen.ServerStatus)
}

func (s *scriptedProposer) HandleCall(*gen.ServerProcess, gen.ServerFrom, etf.Term) (etf.Term, gen.ServerStatus) {
	return s.onCall()
}

func TestServersCommitIsSentOnce(t *testing.T) {
	t.Parallel()
	unknown, err := request.Seal(etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("bad_request"), []byte("expected {put, Key, Value, Opts}")}})
	require.NoError(t, err)
	n := apptest.Node(t)
	for name, c := range map[string]struct {
		reply   etf.Term
		status  gen.ServerStatus
		timeout time.Duration
		want    error
	}{
		"hangs": {nil, gen.ServerStatusIgnore, time.Millisecond, paxoskv.ErrIndeterminate},
		"exits": {nil, gen.ServerStatusStop, expect.Timeout, paxoskv.ErrIndeterminate},
		"older": {unknown, gen.ServerStatusOK, expect.Timeout, errors.ErrUnsupported},
	} {
		calls := make(chan struct{}, 2)
		_, err := apptest.Start(t, n, name+".Proposer", &scriptedProposer{onCall: func() (etf.Term, gen.ServerStatus) {
			calls <- struct{}{}
			return c.reply, c.status
		}})
		require.NoError(t, err)
		_, err = paxoskv.Servers{Bucket: name, Timeout: c.timeout}.Commit(new(paxoskv.Txn).Set("k", 1)).Call(apptest.Spawn(t, n))
		require.ErrorIs(t, err, c.want, name)
		expect.Receive(t, "the commit", calls)
		require.Empty(t, calls)
	}
}
