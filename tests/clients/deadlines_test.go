package clients

import (
	"encoding/json"
	"strings"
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
	"github.com/paxoskv/paxoskv/tests/support/release"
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

// The command converts a duration for a node without TTLs, and the client names that node.
func TestTTLOnReleasedNode(t *testing.T) {
	parts.Need(t, parts.History)
	beam.Need(t, beam.Erlang)
	t.Parallel()
	nodes, network, _ := release.StartNode(t, release.Build(t, release.V03))
	e := erlclient.Start(t, beam.All()[0], "new@127.0.0.1", network, nodes[0])
	var entry struct{ Rev string }
	for hours, line := range []string{"put k 1 --until +1h", "swap k 2 --until +2h", "renew k --until +3h"} {
		args := append(strings.Fields(line), "-o", "json", "--timeout", "30s", "--at", nodes[0].Name)
		if entry.Rev != "" {
			args = append(args, "--rev", entry.Rev)
		}
		out, errs, status := cluster.Command{Cookie: network.Cookie, Mapper: network.EPMDPort}.Run(t, args...)
		require.Zero(t, status, errs)
		require.NoError(t, json.Unmarshal([]byte(out), &entry))
		require.Equal(t, "true", e.Eval("(fun({ok, [{_, _, _, Ties}]}) -> "+
			"round((proplists:get_value(until, Ties) - os:system_time(millisecond)) / 3600000) =:= %d end)(paxos_kv:keys([entries]))", hours+1))
	}
	e.Eval("{ok, _, R} = paxos_kv:get(k, [rev]), {ok, W} = paxos_kv:lost(k, R), ok")
	for _, call := range []string{"put(other, v, [{ttl_ms, 1000}])", "renew(k, R, {ttl_ms, 1000})"} {
		require.Contains(t, e.Eval("paxos_kv:%s", call), "bad_request")
	}
	require.Equal(t, "erased", e.Eval("ok = paxos_kv:delete(k, R), receive {paxos_kv, W, {lost, k, R, Why}} -> Why after 30000 -> nothing end"))
}
