package app_test

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/request/requesttest"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

type (
	tuple = etf.Tuple
	list  = etf.List
	atom  = etf.Atom
)

const (
	toProposer = "PaxosKV.Proposer"
	toLearner  = "PaxosKV.Learner"
	toAcceptor = "PaxosKV.Acceptor"
)

func ok(v any) etf.Term          { return tuple{atom("ok"), v} }
func failed(reason any) etf.Term { return tuple{atom("error"), reason} }

// withoutQuorum starts a node that is waiting for two peers.
func withoutQuorum(t *testing.T) node.Node {
	t.Helper()
	n := apptest.Node(t, app.New(app.Options{Size: 3, InMemory: true}))
	kv, err := paxoskv.Of(n)
	require.NoError(t, err)
	require.NoError(t, kv.WaitForBucket(apptest.Context(t)))
	return n
}

func requireBadRequest(t *testing.T, reply etf.Term) {
	t.Helper()
	r, isTuple := reply.(tuple)
	require.True(t, isTuple, "%v", reply)
	require.Len(t, r, 2)
	require.Equal(t, atom("error"), r[0])
	why, isTuple := r[1].(tuple)
	require.True(t, isTuple, "%v", reply)
	require.Len(t, why, 2)
	require.Equal(t, atom("bad_request"), why[0])
	require.NotEmpty(t, why[1].([]byte))
}

// Every server replies to a malformed request with bad_request.
func TestMalformedCallsGetBadRequest(t *testing.T) {
	t.Parallel()
	a := apptest.Spawn(t, apptest.Store(t))
	for server, requests := range map[string]map[string]any{
		toProposer: requesttest.Bucket(), toLearner: requesttest.Bucket(), driver.ClusterName: requesttest.Cluster(),
		toAcceptor: requesttest.Bucket(),
	} {
		for name, message := range requests {
			t.Run(server+"/"+name, func(t *testing.T) { requireBadRequest(t, a.Ask(t, server, message)) })
		}
	}
	t.Run("put to the learner", func(t *testing.T) {
		requireBadRequest(t, a.Ask(t, toLearner, tuple{atom("put"), "k", 1, list{}}))
	})
	t.Run("get from the proposer", func(t *testing.T) {
		requireBadRequest(t, a.Ask(t, toProposer, tuple{atom("get"), "k", list{}}))
	})
	for name, message := range map[string]any{
		"key":          tuple{atom("put"), make(chan int), 1, list{}},
		"value":        tuple{atom("put"), 1, func() {}, list{}},
		"guarding key": tuple{atom("put"), 1, 1, list{tuple{atom("key"), make(chan int)}}},
		"long atom":    tuple{atom("put"), atom(strings.Repeat("x", 256)), 1, list{}},
	} {
		t.Run(name+" without an Erlang form", func(t *testing.T) { requireBadRequest(t, a.Ask(t, toProposer, message)) })
	}
}

// The requests run in order, and later ones depend on earlier ones.
func TestEachRequestGetsItsReply(t *testing.T) {
	n := apptest.Node(t, app.NewWith(app.Options{Size: 1, InMemory: true}, map[string]sup.BucketOptions{"jobs": {Emptiable: true}}))
	apptest.Ready(t)
	a, tied := apptest.Spawn(t, n), apptest.Spawn(t, n)
	self := atom(n.Name())
	past, future := time.Now().Add(-time.Second).UnixMilli(), time.Now().Add(time.Hour).UnixMilli()
	for _, c := range []struct {
		name, server string
		message      any
		want         etf.Term
	}{
		{"get of nothing", toLearner, tuple{atom("get"), "k", list{}}, failed(atom("not_found"))},
		{"default", toLearner, tuple{atom("get"), "k", list{tuple{atom("default"), 5}}}, ok(5)},
		{"put", toProposer, tuple{atom("put"), "k", atom("v"), list{}}, ok(atom("v"))},
		{"put again", toProposer, tuple{atom("put"), "k", atom("w"), list{}}, ok(atom("v"))},
		{"get", toLearner, tuple{atom("get"), "k", list{}}, ok(atom("v"))},
		{"stale get", toLearner, tuple{atom("get"), "k", list{atom("stale")}}, ok(atom("v"))},
		{"get from a bucket as Elixir names it", toLearner, tuple{atom("get"), "k", list{tuple{atom("bucket"), atom("Elixir.PaxosKV")}}}, ok(atom("v"))},
		{"pid of what is tied to none", toLearner, tuple{atom("pid"), "k", list{}}, failed(atom("not_found"))},
		{"node of what is tied to none", toLearner, tuple{atom("node"), "k", list{}}, failed(atom("not_found"))},
		{"pid of nothing", toLearner, tuple{atom("pid"), "none", list{}}, failed(atom("not_found"))},
		{"put, tied to all", toProposer, tuple{atom("put"), "t", 1, list{tuple{atom("pid"), tied.Self()}, tuple{atom("node"), self},
			tuple{atom("key"), "k"}, tuple{atom("until"), future}}}, ok(1)},
		{"pid", toLearner, tuple{atom("pid"), "t", list{}}, ok(tied.Self())},
		{"node", toLearner, tuple{atom("node"), "t", list{}}, ok(self)},
		{"tied to the past", toProposer, tuple{atom("put"), "x", 1, list{tuple{atom("until"), past}}}, failed(atom("invalid_value"))},
		{"tied to a node away", toProposer, tuple{atom("put"), "x", 1, list{tuple{atom("node"), atom("no@where")}}}, failed(atom("invalid_value"))},
		{"tied to no key", toProposer, tuple{atom("put"), "x", 1, list{tuple{atom("key"), "none"}}}, failed(atom("invalid_value"))},
		{"tied to a pid away", toProposer, tuple{atom("put"), "x", 1, list{tuple{atom("pid"), etf.Pid{Node: "no@where", ID: 1, Creation: 1}}}},
			failed(atom("invalid_value"))},
		{"unknown bucket", toProposer, tuple{atom("put"), "k", 1, list{tuple{atom("bucket"), atom("none")}}}, failed(atom("unknown_bucket"))},
		{"unknown bucket, read", toLearner, tuple{atom("get"), "k", list{tuple{atom("bucket"), atom("none")}}}, failed(atom("unknown_bucket"))},
		{"cluster_size", driver.ClusterName, atom("cluster_size"), 1},
		{"nodes", driver.ClusterName, atom("nodes"), list{self}},
		{"nodes_and_cluster_size", driver.ClusterName, atom("nodes_and_cluster_size"), tuple{list{self}, 1}},
		{"quorum", driver.ClusterName, atom("quorum"), true},
		{"ping", driver.ClusterName, atom("ping"), atom("pong")},
		{"capabilities", driver.ClusterName, atom("capabilities"), ok(driver.Capabilities())},
		{"resize to what it is", driver.ClusterName, tuple{atom("resize_cluster"), 1}, atom("ok")},
		{"start a bucket that runs", driver.ClusterName, tuple{atom("start_bucket"), atom("Elixir.PaxosKV")}, atom("ok")},
		{"start a bucket", driver.ClusterName, tuple{atom("start_bucket"), atom("more")}, atom("ok")},
		{"put into it", toProposer, tuple{atom("put"), "k", 1, list{tuple{atom("bucket"), atom("more")}}}, ok(1)},
		{"tied to a key of another bucket", toProposer, tuple{atom("put"), "x", 1, list{tuple{atom("key"), "t"}, tuple{atom("bucket"), atom("more")}}},
			failed(atom("invalid_value"))},
		{"empty it", toProposer, tuple{atom("empty"), list{tuple{atom("bucket"), atom("more")}}}, failed(atom("refused"))},
		{"put into another", toProposer, tuple{atom("put"), "k", 1, list{tuple{atom("bucket"), atom("jobs")}}}, ok(1)},
		{"empty that", toProposer, tuple{atom("empty"), list{tuple{atom("bucket"), atom("jobs")}, tuple{atom("timeout"), 4000}}}, atom("ok")},
		{"read from it", toLearner, tuple{atom("get"), "k", list{tuple{atom("bucket"), atom("jobs")}}}, failed(atom("not_found"))},
		{"empty a key", toProposer, tuple{atom("empty"), list{atom("stale")}}, failed(tuple{atom("bad_request"), []byte("empty has no option stale")})},
		{"start it again", driver.ClusterName, tuple{atom("start_bucket"), "more"}, atom("ok")},
		{"connect to nobody", driver.ClusterName, tuple{atom("connect"), atom("no@where")}, failed(atom("no_connection"))},
		{"unsubscribe without", driver.ClusterName, tuple{atom("unsubscribe"), a.Self()}, atom("ok")},
	} {
		require.Equal(t, c.want, a.Ask(t, c.server, c.message), c.name)
	}
}

func TestNoQuorumReplyPrecedesCallerTimeout(t *testing.T) {
	t.Parallel()
	a := apptest.Spawn(t, withoutQuorum(t))
	for name, opts := range map[string]list{
		"return": {tuple{atom("no_quorum"), atom("return")}},
		"fail":   {tuple{atom("no_quorum"), atom("fail")}},
		"retry":  {tuple{atom("no_quorum"), atom("retry")}, tuple{atom("timeout"), 50}},
	} {
		require.Equal(t, failed(atom("no_quorum")), a.Ask(t, toProposer, tuple{atom("put"), "k", 1, opts}), name)
		for _, read := range []atom{"get", "pid", "node"} {
			require.Equal(t, failed(atom("no_quorum")), a.Ask(t, toLearner, tuple{read, "k", opts}), name)
		}
	}
	require.Equal(t, false, a.Ask(t, driver.ClusterName, atom("quorum")))
	require.Equal(t, 3, a.Ask(t, driver.ClusterName, atom("cluster_size")))
	// By default a request runs until just before the caller's 5 s timeout. On a slow machine the
	// reply may then arrive too late.
	ask := func(server string, message etf.Term) etf.Term {
		return a.Do(t, func(p *gen.ServerProcess) (etf.Term, error) {
			return p.CallWithTimeout(server, message, int(expect.Timeout.Seconds()))
		})
	}
	require.Equal(t, failed(atom("no_quorum")), ask(toProposer, tuple{atom("put"), "k", 1, list{}}))
	resized := ask(driver.ClusterName, tuple{atom("resize_cluster"), 5})
	require.Contains(t, []etf.Term{failed(atom("refused")), failed(atom("no_quorum"))}, resized)
}

// A bucket replies even if the cluster service has not started, or has exited.
func TestBucketRepliesWithoutClusterService(t *testing.T) {
	n := apptest.Node(t)
	_, err := n.Spawn("", gen.ProcessOptions{}, sup.Bucket(bucket.DefaultBucket))
	require.NoError(t, err)
	a := apptest.Spawn(t, n)
	put := func(opts ...etf.Term) etf.Term { return a.Ask(t, toProposer, tuple{atom("put"), "k", 1, list(opts)}) }
	require.Equal(t, failed(atom("no_quorum")), put(tuple{atom("timeout"), 50}))

	service, err := n.Spawn("", gen.ProcessOptions{}, sup.Cluster(sup.Options{Size: 1, InMemory: true}))
	require.NoError(t, err)
	apptest.Ready(t)
	require.Equal(t, ok(1), put())
	get := func() etf.Term { return a.Ask(t, toLearner, tuple{atom("get"), "k", list{}}) }
	require.Equal(t, ok(1), get(), "and the node remembers it")
	service.Kill()
	expect.Eventually(t, "the store ends", func() bool { return reflect.DeepEqual(failed(atom("closed")), get()) })
	require.Equal(t, failed(atom("closed")), put())
	_, err = paxoskv.Get(apptest.Context(t), "k")
	require.ErrorIs(t, err, paxoskv.ErrClosed)
}

func TestActorListsKeysAndQueriesMemberState(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	a := apptest.Spawn(t, n)
	keys := func(opts ...etf.Term) tuple {
		return a.Ask(t, toAcceptor, tuple{atom("keys"), list(opts)}).(tuple)
	}
	require.Equal(t, ok(list{}), keys())
	require.Equal(t, ok(1), a.Ask(t, toProposer, tuple{atom("put"), atom("k"), 1, list{}}))
	require.Equal(t, ok(list{atom("k")}), keys())
	require.Len(t, keys(atom("entries"))[1].(list)[0], 4)
	require.Equal(t, ok(1), a.Ask(t, toProposer, tuple{atom("put"), tuple{atom("worker"), 7}, 1, list{}}))
	workers := tuple{atom("prefix"), tuple{atom("worker")}}
	require.Equal(t, ok(list{tuple{atom("worker"), 7}}), keys(workers))
	require.Equal(t, tuple{atom("ok"), list{tuple{atom("worker"), 7}}, atom("done")}, keys(workers, tuple{atom("page"), []byte{}}))
	require.Equal(t, failed(atom("unknown_bucket")), keys(tuple{atom("bucket"), "B"}))

	info := a.Ask(t, toAcceptor, tuple{atom("info"), atom("k")}).(tuple)
	held := info[1].(list)[0].(tuple)
	require.Equal(t, atom(n.Name()), held[0])
	require.Equal(t, atom("live"), held[1].(tuple)[0])
}
