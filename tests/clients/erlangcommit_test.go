package clients

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestErlangClientCommits(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	e, asked := failoverClient(t)
	beam.Evals(t, e, [][2]string{
		{"{ok, Lock, {Token, _, _}} = paxos_kv:lock(l, [rev]), " +
			"paxos_kv:commit([{if_held, l, Token}, {if_absent, a}, {set, a, 1}, {create, b, 2, [{pid, self()}, {ttl_ms, 600000}]}])", "ok"},
		{"{ok, 1, Rev} = paxos_kv:get(a, [rev]), paxos_kv:pid(b) =:= {ok, self()}", "true"},
		{"[paxos_kv:commit([{if_rev, a, Rev}, {set, a, 3}, {delete, b}]) || _ <- [1, 2]]", "[ok,{error,{changed,a}}]"},
		{"ok = paxos_kv:unlock(Lock), paxos_kv:commit([{if_held, l, Token}, {set, a, 4}], #{why => true})", "{error,{erased,l}}"},
		{"[paxos_kv:get(a), paxos_kv:get(b)]", "[{ok,3},{error,not_found}]"},
		{`Terms = [<<"text">>, "text", #{<<>> => [1 | 2]}, <<1:3>>, [], 1.0, 1, fun lists:sum/1, lists:seq(1, 5000)], Jobs = [{bucket, jobs}], ` +
			"paxos_kv:commit([{set, T, T} || T <- Terms], Jobs)", "ok"},
		{"[T || T <- Terms, {paxos_kv:get(T, Jobs), paxos_kv:commit([{if_absent, T}], [why | Jobs])} =/= {{ok, T}, {error, {changed, T}}}]", "[]"},

		{"[paxos_kv:commit([{if_absent, N} || N <- lists:seq(1, Count)]) || Count <- [0, 128, 129, 100000]]", "[ok,ok,{error,too_large},{error,too_large}]"},
		{"paxos_kv:commit([{set, N, <<0:800000/unit:8>>} || N <- [1, 2, 3]])", "{error,too_large}"},
		{"[S || S <- [none, \"ab\", [{set, a}], [{if_held, l, Rev}], [{create, c, 1, [rev]}], [{delete, a} | tail]], " +
			"not is_binary(catch begin {error, {bad_request, Text}} = paxos_kv:commit(S), Text end)]", "[]"},
		{"element(1, element(2, paxos_kv:commit([], [mutable])))", "bad_request"},
	})

	// The commit stays in the mailbox of a paused node. A second attempt on another node would set
	// the key.
	asked.Pause()
	beam.Evals(t, e, [][2]string{
		{"paxos_kv:commit([{set, once, 1}], [{timeout, 1200}])", "{error,indeterminate}"},
		{"Succeeds(fun() -> paxos_kv:get(once) end)", "{error,not_found}"},
	})
	asked.Continue()
}

// failingOwner is the bucket of a transaction with one write, whose node fails once it has placed
// its intent.
type failingOwner struct {
	txn.Bucket
	bucket *bucket.Bucket
	failed bool
}

var errOwnerFailed = errors.New("the owner has failed")

func (o *failingOwner) Run(ctx context.Context, r paxos.Request) (paxos.Result, error) {
	if o.failed {
		return paxos.Result{}, errOwnerFailed
	}
	result, err := o.bucket.Run(ctx, r, driver.Retry)
	o.failed = result.Mine && result.Entry.IsIntent()
	return result, err
}

func (o *failingOwner) Begin(ctx context.Context, r paxos.Request) txn.Pending {
	return txn.Go(ctx, o, r)
}

func (*failingOwner) Known(paxos.Key) *paxos.Entry { return nil }
func (*failingOwner) MaxBytes() int                { return txn.MaxBytes }

// leaveIntent locks a key for a transaction that sets it to uncommitted, and is never decided by
// its owner.
func leaveIntent(t *testing.T, b *bucket.Bucket, name etf.Atom) {
	key, err := b.Key(name)
	require.NoError(t, err)
	value, err := term.Encode(etf.Atom("uncommitted"))
	require.NoError(t, err)
	ctx := apptest.Context(t)
	err = txn.NewNode(ctx, new(status.TxnStats)).Run(ctx, &failingOwner{bucket: b}, nil, func([]*paxos.Entry) ([]txn.Step, error) {
		return []txn.Step{{Kind: txn.Set, Key: key, Value: paxos.Value(value)}}, nil
	})
	require.ErrorIs(t, err, errOwnerFailed)
}

// startSpare starts a fourth node in this program, and returns its default bucket.
func startSpare(t *testing.T, c *cluster.Cluster) *bucket.Bucket {
	const name = "owner@127.0.0.1" // unique in the test program, so that bucket.Any finds this store
	_, address, _ := strings.Cut(c.At(4), "@")
	kv, err := paxoskv.Start(t.Context(), name, paxoskv.Join(c.At(1), c.At(2), c.At(3)), paxoskv.InMemory(), paxoskv.Cookie(c.Cookie()), paxoskv.NoEPMD(),
		paxoskv.Listen(address), paxoskv.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(t, err)
	t.Cleanup(func() { kv.Close() })
	require.NoError(t, kv.WaitForQuorum(apptest.Context(t)))
	return bucket.Any(name).Bucket(bucket.DefaultBucket)
}

// A put gets no reply, and its retry finds the key locked by a transaction. The retry must neither
// return the uncommitted value, nor deny that the first attempt has created the entry.
func TestRetriedErlangPutWaitsForIntent(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	c := cluster.New(t, cluster.Setup{EPMD: true, Silence: expect.ProductSilence}) // as the spare
	e, _ := retryingClientOf(t, c)
	b := startSpare(t, c)
	// Start(Key, Arrives) runs a put whose first attempt times out when Finish is called.
	e.Eval(`Me = self(), Start = fun(Key, Arrives) -> spawn(fun() ->
		Send = fun(To, Built, Ms) ->
			case put(first, To) of
				undefined -> Me ! {self(), Arrives andalso paxos_kv_call:request(To, Built, Ms)}, receive go -> unknown end;
				_ -> paxos_kv_call:request(To, Built, Ms)
			end
		end,
		Call = (paxos_kv_options:default([mutable, created], paxos_kv_retry:deadline(60000)))#{send => Send},
		Me ! {self(), paxos_kv_retry:run(put, {put, Key, mine, []}, Call)}
	end) end, Await = fun(Pid) -> receive {Pid, Result} -> Result end end,
	Finish = fun(Pid) -> Pid ! go, case Await(Pid) of {ok, V, _, Created} -> {ok, V, Created}; Other -> Other end end, ok`)
	for _, put := range []struct {
		key                  etf.Atom
		intentFirst, arrives bool
	}{{"before", true, false}, {"arrived", false, true}, {"lost", false, false}} {
		if put.intentFirst {
			leaveIntent(t, b, put.key)
		}
		e.Eval("Put_%[1]s = Start(%[1]s, %[2]t), Await(Put_%[1]s)", put.key, put.arrives)
		if !put.intentFirst {
			leaveIntent(t, b, put.key)
		}
		// Entries that the transaction and its abort create may hide whether the first attempt has
		// taken effect.
		result := e.Eval("Finish(Put_%s)", put.key)
		require.Contains(t, []string{"{ok,mine,true}", "{error,indeterminate}"}, result, put.key)
		values := []string{"{ok,mine}"}
		if !put.arrives && result == "{error,indeterminate}" {
			values = append(values, "{error,not_found}")
		}
		require.Contains(t, values, e.Eval("Succeeds(fun() -> paxos_kv:get(%s) end)", put.key), put.key)
	}
}
