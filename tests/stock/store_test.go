package stock

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	ergodist "github.com/ergo-services/ergo/proto/dist"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

const ok = etf.Atom("ok")

var invalidValue = etf.Tuple{etf.Atom("error"), etf.Atom("invalid_value")}

// member is a node that runs the store.
type member struct {
	host
	kv *paxoskv.Store
}

// members starts a cluster of three, with "stock" or "dist" for each node. Only the first node is
// known to the others.
func (n *network) members(kinds string, change ...func(*node.Options)) (all []member) {
	n.t.Helper()
	for i, kind := range strings.Fields(kinds) {
		withStore := func(o *node.Options) {
			o.Applications = []gen.ApplicationBehavior{app.New(app.Options{InMemory: true})}
		}
		var m member
		if kind == "stock" {
			m.host = n.stock(names[i], append(change, withStore)...)
		} else {
			m.host = n.dist(names[i], func(o *node.Options, links *dist.Options) {
				withStore(o)
				links.Silence = expect.ProductSilence // as on the stock members
			})
		}
		var err error
		m.kv, err = paxoskv.Of(m.Node)
		require.NoError(n.t, err)
		all = append(all, m)
	}
	for _, m := range all[1:] {
		connect(n.t, m.host, all[0].host)
	}
	awaitMembers(n.t, all, len(all))
	return all
}

func awaitMembers(t *testing.T, all []member, count int) {
	t.Helper()
	for _, m := range all {
		expect.Eventually(t, fmt.Sprint(count, " members on ", m.Name()), func() (bool, any) {
			info := m.kv.Cluster()
			return len(info.Members) == count && info.Quorum == (count > 1), info
		})
	}
}

// forEachCluster runs a test on stock members, on members of package dist, and on both mixes.
func forEachCluster(t *testing.T, test func(t *testing.T, n *network, all []member)) {
	t.Parallel()
	for _, kinds := range []string{"stock stock stock", "stock stock dist", "dist dist stock", "dist dist dist"} {
		t.Run(kinds, func(t *testing.T) {
			n := newNetwork(t)
			test(t, n, n.members(kinds))
		})
	}
}

func put(t *testing.T, m member, key, value any, opts ...paxoskv.PutOption) paxoskv.Entry {
	t.Helper()
	e, err := m.kv.Put(apptest.Context(t), key, value, opts...)
	for errors.Is(err, paxoskv.ErrIndeterminate) && !errors.Is(err, context.DeadlineExceeded) {
		e, err = m.kv.Put(apptest.Context(t), key, value, opts...)
	}
	require.NoError(t, err)
	return e
}

func requireLive(t *testing.T, all []member, key any) {
	t.Helper()
	for _, m := range all {
		_, err := m.kv.Get(apptest.Context(t), key)
		require.NoError(t, err, "%v on %s", key, m.Name())
	}
}

func awaitErased(t *testing.T, all []member, key any) {
	t.Helper()
	for _, m := range all {
		expect.Eventually(t, fmt.Sprint(key, " to be erased on ", m.Name()), func() (bool, any) {
			_, err := m.kv.Get(apptest.Context(t), key)
			return errors.Is(err, paxoskv.ErrNotFound), err
		})
	}
}

// putFrom sends a put to a node's proposer, as an actor that knows nothing of this project's
// packages would.
func putFrom(t *testing.T, from *apptest.Actor, to string, key, value any, options ...etf.Term) etf.Term {
	t.Helper()
	options = append(options, etf.Tuple{etf.Atom("timeout"), 25_000})
	return call(t, from, gen.ProcessID{Name: "PaxosKV.Proposer", Node: to}, etf.Tuple{etf.Atom("put"), key, value, etf.List(options)})
}

// tieFrom is putFrom with one tie. It repeats the put if a member was too slow to connect to the
// node of the tie.
func tieFrom(t *testing.T, from *apptest.Actor, to string, key any, kind etf.Atom, subject any) {
	t.Helper()
	expect.Eventually(t, fmt.Sprint("the put of ", key), func() (bool, any) {
		reply := putFrom(t, from, to, key, 1, etf.Tuple{kind, subject})
		return reply.(etf.Tuple)[0] == ok, reply
	})
}

// The client runs no store, and connects to only one member.
func TestStockClientTiesKeysToItsProcessesAndToItself(t *testing.T) {
	forEachCluster(t, func(t *testing.T, n *network, all []member) {
		client := n.stock(d)
		caller, holder := apptest.Spawn(t, client), spawnEcho(t, client, "").Self()
		require.Equal(t, etf.Tuple{ok, "value"}, putFrom(t, caller, a, "key", "value"))
		require.Equal(t, "value", put(t, all[2], "key", "other").Value)
		tieFrom(t, caller, a, "process", "pid", holder)
		tieFrom(t, caller, a, "node", "node", etf.Atom(d))
		tieFrom(t, caller, a, "caller", "pid", caller.Self())
		requireLive(t, all, "process")

		exit(t, caller, holder, "done")
		awaitErased(t, all, "process")
		expect.Eventually(t, "a tie to the exited process to be rejected", func() (bool, any) {
			reply := putFrom(t, caller, a, "late", 1, etf.Tuple{etf.Atom("pid"), holder})
			return reply.(etf.Tuple)[1] == invalidValue[1], reply
		})
		requireLive(t, all, "node")
		requireLive(t, all, "caller")

		client.stop()
		restarted := n.stock(d)
		for _, m := range all {
			expect.Eventually(t, "the restarted node to connect", func() bool { return restarted.Connect(m.Name()) == nil })
		}
		awaitErased(t, all, "node")
		awaitErased(t, all, "caller")
		_, err := all[0].kv.Put(apptest.Context(t), "stale", 1, paxoskv.TiedToPID(caller.Self()))
		require.ErrorIs(t, err, paxoskv.ErrInvalidValue)
	})
}

// By default the creation is the Unix second of the start, and the pids repeat too.
func TestNodeThatRestartsAtOnceInheritsNoTie(t *testing.T) {
	n := newNetwork(t)
	all := n.members("stock stock stock")
	byDefault := func(o *node.Options) { o.Creation = 0 }
	expect.Eventually(t, "the start of a second", func() bool { return time.Now().Nanosecond() < 200e6 })
	first := n.stock(d, byDefault)
	for _, m := range all {
		connect(t, first, m.host)
	}
	old := apptest.Spawn(t, first)
	tieFrom(t, old, a, "node", "node", etf.Atom(d))
	first.stop()
	require.NotEqual(t, old.Self().Creation, apptest.Spawn(t, n.stock(d, byDefault)).Self().Creation)
	awaitErased(t, all, "node")
}

func TestStockClientReceivesEveryValue(t *testing.T) {
	forEachCluster(t, func(t *testing.T, n *network, all []member) {
		caller := apptest.Spawn(t, n.stock(d))
		get := func(key int, value any) etf.Term {
			put(t, all[1], key, value)
			return call(t, caller, gen.ProcessID{Name: "PaxosKV.Learner", Node: a}, etf.Tuple{etf.Atom("get"), key, etf.List{}})
		}
		plain := etf.Tuple{etf.Map{etf.Atom("list"): etf.List{1.5, []byte("binary")}, "text": true}, etf.List{}, int64(-1)}
		require.Equal(t, etf.Tuple{ok, plain}, get(0, plain))
		for i, value := range []any{term.Map{{Key: []byte("binary"), Value: 1}}, term.Map{{Key: etf.Tuple{1}, Value: 1}},
			term.Bitstring{Bytes: []byte{128}, Bits: 1}, strings.Repeat("x", 65535), new(big.Int).Lsh(big.NewInt(-3), 62),
			term.Export{Module: "lists", Function: "sort", Arity: 1}} {
			raw, err := term.Encode(value)
			require.NoError(t, err)
			require.Equal(t, etf.Tuple{ok, etf.Tuple{etf.Atom("$etf"), []byte(raw)}}, get(i+1, value))
		}
	})
}

// During the partition the store sends more than ergo's send queues hold. A full queue would block
// a sender permanently.
func TestMembersReconnectAfterPartition(t *testing.T) {
	forEachCluster(t, func(t *testing.T, n *network, all []member) {
		majority, isolated := all[:2], all[2]
		lock, err := isolated.kv.Lock(apptest.Context(t), "lock")
		require.NoError(t, err)
		process := spawnEcho(t, isolated.host, "")
		put(t, all[0], "before", 1, paxoskv.TiedToPID(process.Self()))
		put(t, all[0], "deadline", 1, paxoskv.Until(time.Now().Add(time.Hour))) // needs the clocks of the other members

		heal := n.isolate(c)
		erased := make(chan error, 1)
		go func() { // the holder is notified before another node can take the lock
			_, err := all[0].kv.Lock(apptest.Context(t), "lock")
			erased <- errors.Join(err, expectDone(lock.Context()))
		}()
		store, large := bucket.OfNode(all[0].Node), make([]byte, 1<<20)
		for range 32 { // fills the socket
			store.Driver.Send(c, process.Self(), large)
		}
		for i := range 20_000 {
			store.Driver.Send(c, process.Self(), i)
		}
		put(t, all[0], "during", 1)
		sweeps := store.Driver.Stats.Sweeps.Load() // each renews the monitor on the isolated process
		expect.Eventually(t, "a sweep of the monitor", func() bool { return store.Driver.Stats.Sweeps.Load() > sweeps })
		sender, sent := apptest.Spawn(t, all[0]), make(chan error)
		go func() { sent <- sender.Send(process.Self(), "hello") }()
		expect.Receive(t, "the send of an actor to return", sent)
		expect.Receive(t, "the loss of the lock", lock.Context().Done())
		for _, m := range majority { // as ergo does after a minute of silence
			if m.wire == nil {
				_ = m.Disconnect(c)
			}
		}
		require.NoError(t, expect.Receive(t, "the next holder", erased))
		awaitErased(t, majority, "before")

		heal()
		awaitMembers(t, all, 3)
		put(t, isolated, "after", 1)
		expect.Eventually(t, "a tie to the reconnected node", func() (bool, any) {
			_, err := all[0].kv.Put(apptest.Context(t), "tied", 1, paxoskv.TiedToPID(process.Self()))
			return err == nil, err
		})
		process.Kill()
		awaitErased(t, all, "tied")
	})
}

func expectDone(ctx context.Context) error {
	if ctx.Err() == nil {
		return errors.New("the previous holder has not been notified")
	}
	return nil
}

// The members probe the node of a holder that runs no store, and notify the holder when it stops
// responding.
func TestStockMembersConfirmRemoteHolder(t *testing.T) {
	n := newNetwork(t)
	n.members("stock stock stock")
	holder := apptest.Spawn(t, n.stock(d))
	tieFrom(t, holder, a, "key", "pid", holder.Self())
	rev := putFrom(t, holder, a, "key", 1, etf.Atom("rev")).(etf.Tuple)[2]
	expect.Eventually(t, "the members to confirm the holder", func() bool { // which a loaded machine can prevent
		require.Equal(t, ok, call(t, holder, gen.ProcessID{Name: "PaxosKV.Learner", Node: a}, etf.Tuple{etf.Atom("lost"), holder.Self(), "key", rev}))
		select {
		case <-holder.Messages:
			return false
		default:
			return true
		}
	})
	for _, m := range []string{b, c} {
		n.relays[[2]string{m, d}].freeze()
		n.relays[[2]string{d, m}].freeze()
	}
	require.Contains(t, fmt.Sprint(expect.Receive(t, "the loss notice", holder.Messages)), "no_quorum")
}

func TestKeysCanBeTiedToNodeBehindProxy(t *testing.T) {
	n := newNetwork(t)
	ordered := apptest.KeepOrder // ergo closes a proxy connection on which messages are reordered
	h := n.stock(a, ordered, func(o *node.Options) {
		o.Applications, o.Proxy.Accept = []gen.ApplicationBehavior{app.New(app.Options{Size: 1, InMemory: true})}, true
	})
	kv, err := paxoskv.Of(h.Node)
	require.NoError(t, err)
	all, client := []member{{h, kv}}, n.stock(d, ordered)
	connect(t, n.stock(b, ordered, func(o *node.Options) { o.Proxy.Transit = true }), h)
	require.NoError(t, client.AddProxyRoute(node.ProxyRoute{Name: a, Proxy: b}))
	expect.Eventually(t, "the proxy connection", func() bool { return client.Connect(a) == nil })
	require.Equal(t, []string{d}, h.NodesIndirect())
	caller, holder := apptest.Spawn(t, client), spawnEcho(t, client, "").Self()
	tieFrom(t, caller, a, "process", "pid", holder)
	tieFrom(t, caller, a, "node", "node", etf.Atom(d))
	exit(t, caller, holder, "done")
	awaitErased(t, all, "process")
	requireLive(t, all, "node")
	client.stop()
	awaitErased(t, all, "node")
}

// The typed requests do not depend on ergo's codec.
func TestTypedRequestsOfStockClientCarryEveryValue(t *testing.T) {
	n := newNetwork(t)
	n.members("stock dist stock")
	caller, value := apptest.Spawn(t, n.stock(d)), term.Map{{Key: []byte("binary"), Value: term.Bitstring{Bytes: []byte{128}, Bits: 1}}}
	for _, server := range []string{a, b} {
		require.Equal(t, value, caller.Do(t, func(p *gen.ServerProcess) (etf.Term, error) {
			e, err := paxoskv.Servers{Node: server, Timeout: 30 * time.Second}.Put(server, value).Call(p)
			return e.Value, err
		}))
	}
}

func TestJoinDialsSeedUntilItRuns(t *testing.T) {
	n := newNetwork(t)
	var all []member
	for _, name := range []string{c, b, a} {
		h := n.stock(name, func(o *node.Options) {
			o.Applications = []gen.ApplicationBehavior{app.New(app.Options{InMemory: true, Join: a})}
		})
		kv, err := paxoskv.Of(h.Node)
		require.NoError(t, err)
		all = append(all, member{h, kv})
	}
	awaitMembers(t, all, 3)
}

// The Erlang node connects to one member, and the others use ergo's default handshake, which OTP
// 25.2 rejects.
func TestErlangNodeTiesKeysOnStockMembers(t *testing.T) {
	beam.Need(t, beam.Erlang)
	n := newNetwork(t)
	l, err := net.Listen("tcp", loopback+":0")
	require.NoError(t, err)
	t.Cleanup(epmd.Serve(l).Close)
	port := uint16(l.Addr().(*net.TCPAddr).Port)
	all := n.members("stock stock stock", func(o *node.Options) {
		apptest.KeepOrder(o)
		o.Registrar = ergodist.CreateRegistrarWithRemoteEPMD(loopback, port)
	})
	erlang := beam.StartErlang(t, beam.All()[0], d, beam.Network{Cookie: cookie, EPMDPort: port})
	erlang.Eval("Holder = spawn(fun() -> receive stop -> ok end end)")
	for key, tie := range map[etf.Atom]string{"process": "{pid, Holder}", "node": "{node, node()}"} {
		expect.Eventually(t, "the put", func() (bool, any) {
			reply := erlang.Eval("gen_server:call({'PaxosKV.Proposer', '%s'}, {put, %s, #{a => 1}, [%s]}, 30000)", a, key, tie)
			return reply == "{ok,#{a => 1}}", reply
		})
		requireLive(t, all, key)
	}
	erlang.Eval("Holder ! stop")
	awaitErased(t, all, etf.Atom("process"))
	requireLive(t, all, etf.Atom("node"))
	erlang.Kill()
	awaitErased(t, all, etf.Atom("node"))
}
