package clients

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// The holder outlasts its first deadline, and is notified at the renewed one although no node
// responds. Its lease on the node is too long to cause the notice.
func TestErlangHolderIsNotifiedAtDeadlineWithoutReplies(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := erlclient.Start(t, beam.All()[0], "expires@127.0.0.1", network, nodes[0])
	const next = "receive {paxos_kv, W, {lost, k, R, Why}} -> Why after %d -> nothing end"
	e.Eval("{ok, v, R} = paxos_kv:put(k, v, [rev, {ttl_ms, 4000}]), {ok, W} = paxos_kv:lost(k, R, [{silence, 3600000}]), " +
		"{ok, v, _} = paxos_kv:renew(k, R, {ttl_ms, 8000}), ok")
	require.Equal(t, "nothing", e.Eval(next, 4000))
	for _, n := range nodes {
		n.Pause()
	}
	require.Equal(t, "erased", e.Eval(next, expect.Timeout.Milliseconds()))
	for _, n := range nodes {
		n.Continue()
	}
	beam.AwaitEval(t, e, "paxos_kv:get(k)", "{error,not_found}")
	require.Equal(t, "[]", e.Eval("[M || {paxos_kv, _, _} = M <- element(2, process_info(self(), messages))]"))
}

// An actor gets one notice for each entry, at its renewed deadline, and before its connection to a
// paused node times out.
func TestRemoteActorIsNotifiedAtDeadlineWithoutReplies(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c, nodes := cluster.Start(t, 3, cluster.Setup{Silence: expect.ProductSilence})
	spare := cluster.JoinAsSpare(t, c)
	require.NoError(t, spare.WaitForQuorum(t.Context()))
	actor, servers := apptest.Spawn(t, bucket.Any(c.Name(4)).Node()), paxoskv.Servers{Node: c.Name(1), Timeout: expect.Timeout}
	hold := func(key string, ttl time.Duration) paxoskv.Entry {
		e, err := servers.Put(key, 1, paxoskv.TTL(ttl)).Call(actor.Process)
		require.NoError(t, err)
		_, err = servers.WatchLoss(e).Call(actor.Process)
		require.NoError(t, err)
		return e
	}
	requireLoss := func(e paxoskv.Entry) {
		t.Helper()
		require.Equal(t, paxoskv.MessageLost{Bucket: "PaxosKV", Key: e.Key, Rev: e.Rev, Err: paxoskv.ErrErased},
			paxoskv.DecodeMessage(expect.Receive(t, "a notice", actor.Messages)))
	}
	released := hold("released", time.Hour)
	require.NoError(t, spare.Release(t.Context(), released))
	requireLoss(released)

	hold("unwatched", 3*time.Second)
	_, err := servers.Unwatch("unwatched").Call(actor.Process)
	require.NoError(t, err)
	_, err = servers.RenewFor(hold("renewed", 3*time.Second), time.Hour).Call(actor.Process)
	require.NoError(t, err)
	requireLoss(hold("expired", 3*time.Second))

	partitioned := hold("partitioned", time.Second)
	nodes[0].Pause()
	defer nodes[0].Continue()
	requireLoss(partitioned)
}
