package entities

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// erlangDriver is an Erlang node with the client and the actors of tests/testdata.
type erlangDriver struct {
	*beam.Node
	t *testing.T
	// cluster is the store, which partition needs.
	cluster *paxoskvtest.Cluster
	// mu serializes the expressions of concurrent scenarios.
	mu sync.Mutex
}

// Eval is that of the node, and safe for concurrent use.
func (e *erlangDriver) Eval(format string, args ...any) string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.Node.Eval(format, args...)
}

// startErlang starts a node with the client in a source directory, and connects it to a store node.
// flags are passed to erl.
func startErlang(t *testing.T, o beam.OTP, source, name string, network beam.Network, storeNode string, flags ...string) *erlangDriver {
	network.Silence = expect.Silence // also with a released store
	e := &erlangDriver{t: t}
	flags = append(flags, "-pa", o.Output(t, beam.Client(source))+"/paxos_kv/ebin", "-kernel", "logger_level", "none",
		"-paxos_kv", "nodes", "['"+storeNode+"']")
	e.Node = beam.StartErlang(t, o, name+"@127.0.0.1", network, flags...)
	for _, module := range []actor{"counter", ledger, adder} {
		e.LoadErlang("../testdata/" + string(module) + ".erl")
	}
	e.Eval("{ok, _} = application:ensure_all_started(paxos_kv), counter:setup(), counter:capture_log()")
	return e
}

// patientSilence is the client's parameter silence, in milliseconds.
var patientSilence = fmt.Sprint(expect.Silence.Milliseconds())

// startErlang starts an Erlang node beside the store. The members use no EPMD, so they dial it.
func (s store) startErlang(t *testing.T, o beam.OTP, source, name string, flags ...string) *erlangDriver {
	e := startErlang(t, o, source, name, beam.Network{Cookie: s.Cookie(), EPMDPort: s.epmd}, s.Node(0).Name(), flags...)
	s.dial(t, e, name)
	return e
}

// dial connects the members to an Erlang node, whose name is given without its host.
func (s store) dial(t *testing.T, e *erlangDriver, name string) {
	e.cluster = s.Cluster
	port := e.number("element(2, erl_epmd:port_please(%q, {127,0,0,1}))", name)
	for i := range members {
		require.NoError(t, s.Node(i).AddStaticRoute(e.Name, "127.0.0.1", uint16(port), node.RouteOptions{}))
	}
	e.connect()
}

// startWithWrongClock starts a node whose time of day has an offset. It uses the OTP release
// outside the chroot.
func (s store) startWithWrongClock(t *testing.T, name string, offset time.Duration) *erlangDriver {
	library := filepath.Join(t.TempDir(), "wrongclock.so")
	out, err := exec.Command("cc", "-shared", "-fPIC", "-o", library, "../testdata/wrongclock.c").CombinedOutput()
	require.NoError(t, err, "%s", out)
	e := s.startErlang(t, otp25, erlclient.Source, name, "-env", "LD_PRELOAD", library, "-env", "CLOCK_OFFSET", fmt.Sprint(int(offset.Seconds())))
	require.WithinDuration(t, time.Now().Add(offset), time.Unix(int64(e.number("erlang:system_time(second)")), 0), time.Hour)
	return e
}

func (e *erlangDriver) connect() {
	for i := range members {
		expect.Eventually(e.t, "a member connects to "+e.Name, func() (bool, any) { // a handshake may time out under load
			err := e.cluster.Node(i).Connect(e.Name)
			return err == nil, err
		})
	}
}

func (e *erlangDriver) number(format string, args ...any) int {
	n, err := strconv.Atoi(e.Eval(format, args...))
	require.NoError(e.t, err)
	return n
}

func (e *erlangDriver) name() string { return e.Name }

func (e *erlangDriver) host(kind string, o options) {
	module, idle := cmp.Or(o.actor, "counter"), "infinity"
	if o.routeOnly {
		module = "undefined"
	}
	if o.idle > 0 {
		idle = fmt.Sprint(o.idle.Milliseconds())
	}
	silence := patientSilence
	if o.impatient {
		silence = "5000"
	}
	var optional string
	if o.alarms || o.version > 0 {
		optional = fmt.Sprintf(", alarms => %t, version => %d", o.alarms, o.version)
	}
	if o.deadline > 0 {
		optional += fmt.Sprint(", deadline => ", o.deadline.Milliseconds())
	}
	if o.repeatable {
		optional += ", repeatable => true"
	}
	e.Eval("application:set_env(paxos_kv, silence, %s)", silence)
	e.Eval("counter:supervise(%s, paxos_kv_entity:child_spec(%[1]s, %s, #{idle => %s, remember => %t, shutdown => %d%s}))",
		kind, module, idle, o.remember, o.shutdown.Milliseconds(), optional)
}

func (e *erlangDriver) standBy(name string) {
	e.Eval("counter:supervise(%s, counter:singleton(%[1]s))", name)
}

func (e *erlangDriver) stop(name string) { e.Eval("counter:stop(%s)", name) }

func (e *erlangDriver) hasStopped(name string) bool {
	return e.Eval("counter:has_stopped(%s)", name) == "true"
}

func (e *erlangDriver) hasLoggedLoss(kind string, casts int) bool {
	return e.Eval(`re:run(counter:logged(), " %d acknowledged casts.* %s .*drain")`, casts, kind) != "nomatch"
}

func (e *erlangDriver) hasLogged(pattern string) bool {
	return e.Eval("re:run(counter:logged(), %q)", pattern) != "nomatch"
}

func (e *erlangDriver) hosts(kind string) int {
	return e.number("length(paxos_kv_entity:hosts(%s))", kind)
}

func (e *erlangDriver) running(kind string) int { return e.number("counter:running(%s)", kind) }

func (e *erlangDriver) list(kind string) (ids []string) {
	text := e.Eval("lists:map(fun erlang:binary_to_list/1, element(2, paxos_kv_entity:list(%s)))", kind)
	require.NoError(e.t, json.Unmarshal([]byte(text), &ids), text)
	return ids
}

func (e *erlangDriver) send(r request) func() (string, int) {
	number := e.number("counter:send({%s, %s, %s, %s, %d}, %d, %d)",
		erlangOperation(r), r.kind, term.Format([]byte(r.id)), r.message, r.timeout.Milliseconds(), r.limit, r.pause.Milliseconds())
	return func() (string, int) {
		reply := "pending"
		for began := time.Now(); reply == "pending"; {
			require.Less(e.t, time.Since(began), expect.Timeout, "no result of %.40s to %.40s", r.message, r.id)
			reply = e.Eval("counter:await(%d)", number)
		}
		count, result, _ := strings.Cut(reply, ",")
		n, err := strconv.Atoi(strings.TrimPrefix(count, "{"))
		require.NoError(e.t, err)
		return strings.TrimSuffix(result, "}"), n
	}
}

// erlangOperation returns the operation of a request, with the option once of a keyed call.
func erlangOperation(r request) string {
	switch {
	case r.op != opOnce:
		return string(r.op)
	case r.key.ID == "":
		return "{once, true}"
	case r.key.Retention > 0:
		return fmt.Sprintf("{once, {<<%q>>, {retention, %d}}}", r.key.ID, r.key.Retention.Milliseconds())
	}
	return fmt.Sprintf("{once, {<<%q>>, %d}}", r.key.ID, r.key.Until.UnixMilli())
}

func (e *erlangDriver) set(p point, id string, on bool) {
	e.Eval("counter:set({%s, <<%q>>}, %t)", p, id, on)
}

func (e *erlangDriver) passes(p point, id string) int {
	return e.number("counter:count({%s, <<%q>>})", p, id)
}

func (e *erlangDriver) firings(id string) (times []int64) {
	require.NoError(e.t, json.Unmarshal([]byte(e.Eval("counter:firings(<<%q>>)", id)), &times))
	return times
}

// partition closes the connections to the members, and refuses new ones.
func (e *erlangDriver) partition() func() {
	const each = "[%s || N <- ['node0@127.0.0.1', 'node1@127.0.0.1', 'node2@127.0.0.1']]"
	e.Eval(each, "{erlang:set_cookie(N, partitioned), erlang:disconnect_node(N)}")
	return func() {
		e.Eval(each, "erlang:set_cookie(N, erlang:get_cookie())")
		e.connect()
	}
}

func (e *erlangDriver) kill() { e.Kill() }
