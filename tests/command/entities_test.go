package command

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// The kinds of these tests. Only the entities of the first are remembered.
const remembered, onDemand = "remembered", "on_demand"

// tallyHost is a node that hosts counters of both kinds.
type tallyHost interface {
	// add increments a counter and saves it.
	add(kind, id string)
	// read returns the value of a counter, and the token of its instance.
	read(kind, id string) (count int, token uint64)
	// stop makes an instance exit normally.
	stop(kind, id string)
	// requireStale requires that a read finds a stale instance.
	requireStale(kind, id string)
	// running returns the number of instances, without a request to any.
	running(kind string) int
}

// tally is the Go counterpart of testdata/alarm_tally.erl.
type tally struct {
	gen.Server
	instances sync.Map
}

func (a *tally) Init(p *gen.ServerProcess, _ ...etf.Term) error {
	p.State = new(int)
	a.instances.Store(p.Self(), nil)
	return entity.Load(p, p.State)
}

func (*tally) HandleCall(p *gen.ServerProcess, _ gen.ServerFrom, request etf.Term) (etf.Term, gen.ServerStatus) {
	count := p.State.(*int)
	switch request {
	case etf.Atom("add"):
		*count++
		return *count, entity.Save(p, *count)
	case etf.Atom("token"):
		return entity.Token(p), gen.ServerStatusOK
	case etf.Atom("stop"):
		return true, gen.ServerStatusStop
	}
	return *count, gen.ServerStatusOK
}

// addedByAlarm is what an alarm adds to a counter.
const addedByAlarm = 100

func (*tally) HandleAlarm(p *gen.ServerProcess) error {
	count := p.State.(*int)
	*count += addedByAlarm
	return entity.SaveWithAlarm(p, *count, time.Time{})
}

func (a *tally) Terminate(p *gen.ServerProcess, _ string) { a.instances.Delete(p.Self()) }

// goHost is a spare in the test's process.
type goHost struct {
	t     *testing.T
	kv    *paxoskv.Store
	node  node.Node
	kinds map[string]entity.Kind
}

// startGoSpare starts a fourth node in the test's process.
func startGoSpare(t *testing.T, c *cluster.Cluster) node.Node {
	return startGoSpareWith(t, c, paxoskv.Limits{})
}

func startGoSpareWith(t *testing.T, c *cluster.Cluster, limits paxoskv.Limits) node.Node {
	address := func(number int) string { return c.At(number)[strings.Index(c.At(number), "@")+1:] }
	quiet := slog.New(slog.DiscardHandler)
	options := node.Options{System: node.System{DisableAnonMetrics: true},
		Applications: []gen.ApplicationBehavior{app.New(app.Options{Size: 3, InMemory: true, Limits: limits, Logger: quiet})}}
	wire, n, err := dist.Start(context.Background(), c.Name(4), options,
		dist.Options{Cookie: c.Cookie(), EPMD: dist.EPMD{Off: true}, Listen: address(4), Silence: c.Silence(), Log: quiet})
	require.NoError(t, err)
	t.Cleanup(n.Stop)
	for number := 1; number <= 3; number++ {
		wire.SetAddress(c.Name(number), address(number))
		require.NoError(t, wire.Connect(c.Name(number)))
	}
	return n
}

func startGoHost(t *testing.T, c *cluster.Cluster) *goHost {
	n := startGoSpare(t, c)
	kv, err := paxoskv.Of(n)
	require.NoError(t, err)
	h := &goHost{t: t, kv: kv, node: n, kinds: make(map[string]entity.Kind)}
	for _, name := range []string{remembered, onDemand} {
		h.kinds[name] = entity.Kind{Name: name, Actor: new(tally), Remember: name == remembered}
		_, err := h.node.Spawn("", gen.ProcessOptions{}, apptest.Supervisor(h.kinds[name].Host()))
		require.NoError(t, err)
		expect.Eventually(t, "the host serves", func() bool { return len(h.kinds[name].Hosts(h.node)) == 1 })
	}
	return h
}

func (h *goHost) call(kind, id string, request etf.Atom, reply any) {
	ctx, cancel := context.WithTimeout(h.t.Context(), expect.Timeout)
	defer cancel()
	require.NoError(h.t, h.kinds[kind].Call(ctx, h.node, id, request, reply))
}

func (h *goHost) add(kind, id string)  { h.call(kind, id, "add", nil) }
func (h *goHost) stop(kind, id string) { h.call(kind, id, "stop", nil) }

func (h *goHost) requireStale(kind, id string) {
	err := h.kinds[kind].Call(apptest.Context(h.t), h.node, id, etf.Atom("count"), nil)
	require.ErrorIs(h.t, err, paxoskv.ErrIndeterminate)
}

func (h *goHost) read(kind, id string) (count int, token uint64) {
	h.call(kind, id, "count", &count)
	h.call(kind, id, "token", &token)
	return count, token
}

func (h *goHost) running(kind string) (n int) {
	for range h.kinds[kind].Actor.(*tally).instances.Range {
		n++
	}
	return n
}

// erlangHost is an Erlang node with the client.
type erlangHost struct {
	t *testing.T
	*beam.Node
}

func startErlangHost(t *testing.T, c *cluster.Cluster, nodes []*cluster.Node) erlangHost {
	e := erlclient.Start(t, beam.All()[0], "host@127.0.0.1", erlclient.Network(c), nodes...)
	e.LoadErlang("../testdata/tally.erl")
	e.LoadErlang("testdata/alarm_tally.erl")
	for _, kind := range []string{remembered, onDemand} {
		e.Eval("tally:host(%s, alarm_tally, #{remember => %t, alarms => true})", kind, kind == remembered)
		beam.AwaitEval(t, e, "length(paxos_kv_entity:hosts("+kind+"))", "1")
	}
	return erlangHost{t, e}
}

func (h erlangHost) call(kind, id, request string) string {
	return h.Eval("(fun({ok, Reply}) -> Reply end)(paxos_kv_entity:call(%s, <<%q>>, %s, 60000))", kind, id, request)
}

func (h erlangHost) number(text string) int {
	n, err := strconv.Atoi(text)
	require.NoError(h.t, err)
	return n
}

func (h erlangHost) add(kind, id string)     { h.call(kind, id, "add") }
func (h erlangHost) stop(kind, id string)    { h.call(kind, id, "{stop, normal}") }
func (h erlangHost) running(kind string) int { return h.number(h.Eval("tally:local(%s)", kind)) }

func (h erlangHost) requireStale(kind, id string) {
	require.Equal(h.t, "{error,indeterminate}", h.Eval("paxos_kv_entity:call(%s, <<%q>>, count, 60000)", kind, id))
}

func (h erlangHost) read(kind, id string) (int, uint64) {
	return h.number(h.call(kind, id, "count")), uint64(h.number(h.call(kind, id, "{run, fun paxos_kv_entity:token/0}")))
}

type hostStarter func(*testing.T, *cluster.Cluster, []*cluster.Node) tallyHost

// eachHost runs a parallel subtest for each runtime.
func eachHost(t *testing.T, test func(*testing.T, hostStarter)) {
	parts.Long(t)
	t.Parallel()
	for name, startHost := range map[string]hostStarter{
		"Go":     func(t *testing.T, c *cluster.Cluster, _ []*cluster.Node) tallyHost { return startGoHost(t, c) },
		"Erlang": func(t *testing.T, c *cluster.Cluster, n []*cluster.Node) tallyHost { return startErlangHost(t, c, n) },
	} {
		t.Run(name, func(t *testing.T) {
			if name == "Erlang" {
				beam.Need(t, beam.Erlang)
			}
			t.Parallel()
			test(t, startHost)
		})
	}
}

// entityState returns the state that the command prints.
func entityState(t *testing.T, c *cluster.Cluster, kind, id string) string {
	out, errs, _ := cluster.Command{Cookie: c.Cookie()}.Run(t, "entity", kind, id, "-o", "json", "--at", c.At(1), "--timeout", "30s")
	var row struct{ State string }
	require.NoError(t, json.Unmarshal([]byte(out), &row), errs)
	return row.State
}

// The hosts of the new cluster are running when the backup is restored. The old cluster's tokens
// were a day ahead of the clock.
func TestEntitiesStartAgainAfterRestore(t *testing.T) {
	eachHost(t, func(t *testing.T, startHost hostStarter) {
		old, nodes := cluster.Start(t, 3, cluster.Setup{EPMD: true})
		ahead := uint64(time.Now().Add(24 * time.Hour).UnixMicro())
		cluster.OnFirst(t, old, 0, cluster.BackupOf(fmt.Sprintf(`{"key":"k","value":"1","rev":"%d.n@h#1"}`, ahead)), "restore")
		h := startHost(t, old, nodes)
		entities := []struct {
			kind, id string
			token    uint64
		}{{kind: remembered, id: "alice"}, {kind: remembered, id: "bob"}, {kind: remembered, id: "stopped"}, {kind: onDemand, id: "carol"}}
		for i := range entities {
			e := &entities[i]
			for range i + 1 {
				h.add(e.kind, e.id)
			}
			_, e.token = h.read(e.kind, e.id)
			require.Greater(t, e.token, ahead)
		}
		h.stop(remembered, "stopped")
		expect.Eventually(t, "the entity is idle", func() bool { return entityState(t, old, remembered, "stopped") == "idle" })
		backup, errs, status := cluster.OnCluster(t, old, "", "backup")
		require.Zero(t, status, errs)
		if g, ok := h.(*goHost); ok {
			require.NoError(t, g.kv.Close())
		}

		c, nodes := cluster.Start(t, 3, cluster.Setup{EPMD: true})
		h = startHost(t, c, nodes)
		require.Contains(t, cluster.OnFirst(t, c, 0, backup, "restore"), "restored: 5,")
		require.True(t, expect.Within(2*time.Minute, func() bool { return h.running(remembered) >= 2 }), "remembered entities start")
		require.Equal(t, "running", entityState(t, c, remembered, "alice"))
		require.Equal(t, "idle", entityState(t, c, remembered, "stopped"))
		require.Equal(t, "orphaned", entityState(t, c, onDemand, "carol"))
		require.Zero(t, h.running(onDemand))
		for i, e := range entities {
			count, token := h.read(e.kind, e.id)
			require.Equal(t, i+1, count, e.id)
			require.Greater(t, token, e.token, e.id)
		}

		// An overwrite makes a running instance stale, so it can neither save nor reply.
		h.add(remembered, "alice")
		_, before := h.read(remembered, "alice")
		cluster.OnFirst(t, c, 0, backup, "restore", "--overwrite")
		h.requireStale(remembered, "alice")
		expect.Eventually(t, "the successor has the restored state", func() bool {
			count, token := h.read(remembered, "alice")
			return count == 1 && token > before
		})
	})
}

func TestEntityCommand(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c, nodes := cluster.Start(t, 3, cluster.Setup{})
	run := func(status int, args ...string) string {
		t.Helper()
		return cluster.OnFirst(t, c, status, "", append([]string{"entity"}, args...)...)
	}
	require.Contains(t, run(3), "no host is running")
	h, node := startGoHost(t, c), c.Name(4)
	const odd = "a b\x1b[31m\n\xff"
	for _, id := range []string{"alice", "007", "Zoë", odd, ""} {
		h.add(onDemand, id)
	}

	require.Regexp(t, `^KIND +ID +STATE +NODE +HOST\non_demand +<<"alice">> +running +`+node+` +\S+\n$`, run(0, onDemand, "alice"))
	require.Contains(t, run(0, onDemand, "alice", "-o", "json"),
		`{"kind":"on_demand","kind_json":"on_demand","id":"<<\"alice\">>","id_json":"alice","state":"running","node":"`+node+`","host":`)
	for _, id := range []string{"007", "Zoë", `"Zoë"`, `<<"Zoë"/utf8>>`, `<<"a b",27,"[31m",10,255>>`, ""} {
		require.Equal(t, "'"+node+"'\n", run(0, "'on_demand'", id, "-o", "term"), id)
	}
	require.NotContains(t, run(0, onDemand, odd), "\x1b")
	require.Regexp(t, `^KIND +STATE +NODE +HOST\non_demand +serving +`+node+` +\S+\n$`, run(0, onDemand))
	require.Equal(t, fmt.Sprintf("{on_demand,'%s',serving}\n{remembered,'%[1]s',serving}\n", node), run(0, "-o", "term"))
	run(3, "on")

	require.Contains(t, run(3, onDemand, "bob"), " absent ")
	require.Equal(t, 5, h.running(onDemand), "the command starts nothing")
	require.Contains(t, run(2, onDemand, strings.Repeat("x", entitykey.MaxIDBytes+1)), "the limit is 1024")
	run(2, strings.Repeat("x", 256))
	run(2, onDemand, "<<1")

	// The host's key exists, but with another token than in this record.
	alice, err := h.kv.Get(t.Context(), entitykey.RecordKey(etf.Atom(onDemand), "alice"))
	require.NoError(t, err)
	earlier := entitykey.Owner{Pid: alice.Value.(etf.Tuple)[0].(etf.Tuple)[0].(etf.Pid), Token: 1}
	for id, value := range map[string]any{"earlier": etf.Tuple{earlier.Term()}, "wanted": etf.Tuple{entitykey.Wanted}, "foreign": 1} {
		_, err := h.kv.Put(t.Context(), entitykey.RecordKey(etf.Atom(onDemand), id), value, paxoskv.Mutable())
		require.NoError(t, err)
	}
	require.Contains(t, run(3, onDemand, "earlier"), " orphaned ")
	require.Contains(t, run(3, onDemand, "wanted"), " wanted ")
	require.Contains(t, run(1, onDemand, "foreign"), "another kind of value")

	cluster.Script(t, c.StartShell(5), "entity on_demand alice", "{ok,'"+node+"'}", "entity on_demand user:1@example.com", "{error,not_found}")

	h.node.Stop() // without a drain
	expect.Eventually(t, "the entity has no host", func() bool { return entityState(t, c, onDemand, "alice") == "orphaned" })
	require.NotContains(t, run(3, onDemand, "alice"), node)
	nodes[1].Kill()
	nodes[2].Kill()
	cluster.WaitQuorum(t, nodes[0], false)
	_, errs, status := cluster.Command{Cookie: c.Cookie()}.Run(t, "entity", onDemand, "alice", "--at", c.At(1), "--timeout", "2s")
	require.Equal(t, 4, status, errs)
}
