//go:build linux

package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// load starts the clients.
func (w *world) load() {
	var e *beam.Node
	var erlangHolders, erlangCommitters []library
	var dir string // of the Erlang client
	w.addRetryingClient(commandClient, w.newCommand())
	changers := []registerClient{{commandClient, w.newCommand(), 200 * time.Millisecond}}
	if parts.Required(parts.Erlang) {
		e = w.startErlang("client")
		dir = beam.All()[0].BuildClient(w.t, "../../clients/erlang/paxos_kv")
		w.addRetryingClient(libraryClient, w.newLibrary("library", dir))
		changers = append(changers, registerClient{libraryClient, w.newLibrary("registers", dir), 30 * time.Millisecond})
		erlangHolders = append(erlangHolders, w.newLibrary("locks", dir))
		erlangCommitters = append(erlangCommitters, w.newLibrary("ledgers", dir))
	}
	w.measureDelays()
	if w.o.entities {
		w.startCounters(dir)
		w.callStaleHosts()
		w.loadCounters()
		w.loadBatches()
		w.loadAlarms()
		w.loadTransfers()
	}
	for i := range uint64(3) { // a request to a stopped node takes until that goes on
		w.every(20+i, 300*time.Millisecond, w.turnOver)
	}
	for i := range uint64(8) {
		w.every(i+2, 10*time.Millisecond, w.callGo)
	}
	if e != nil {
		w.every(10, 10*time.Millisecond, func(r *rand.Rand) { w.callErlang(r, e) })
	}
	for i, c := range w.retrying {
		w.every(40+uint64(i), 100*time.Millisecond, c.runNextScenario)
	}
	w.takeTurns(erlangHolders)
	w.useSessions()
	if !w.o.noLedgers {
		w.useLedgers(erlangCommitters)
	}
	w.changeRegisters(changers)
	w.listRegisters()
	w.contendForLeases()
}

// measureDelays starts to measure how long the run itself is held up. That and all clients end with
// the test.
func (w *world) measureDelays() {
	w.t.Cleanup(w.unload)
	w.clients.Go(func() { w.measure(10*time.Millisecond, func() {}) })
	if w.o.disk {
		file, err := os.Create(filepath.Join(w.t.TempDir(), "sync"))
		require.NoError(w.t, err)
		w.clients.Go(func() {
			defer file.Close()
			w.measure(200*time.Millisecond, func() {
				_, err := file.WriteAt(make([]byte, 4096), 0)
				require.NoError(w.t, errors.Join(err, file.Sync()))
			})
		})
	}
}

// startErlang starts an Erlang node on the clients' machine, with further flags of erl.
func (w *world) startErlang(name string, flags ...string) *beam.Node {
	m := w.Machine(w.nodes)
	return beam.StartErlang(w.t, beam.All()[0], name+"@"+m.Addr.String(), beam.Network{Cookie: w.cluster.Cookie(), EPMDPort: w.cluster.EPMDPort(), On: m.In},
		append(flags, "-kernel", "net_ticktime", "6", "net_setuptime", "3", "logger_level", "none")...)
}

// workload is a group of clients that stop together.
type workload struct {
	seed    uint64
	stop    chan struct{}
	clients sync.WaitGroup
	// extraPause is added to the mean pause of each client, in nanoseconds.
	extraPause atomic.Int64
}

func newWorkload(seed uint64) *workload { return &workload{seed: seed, stop: make(chan struct{})} }

// every does something again and again until the end.
func (w *workload) every(stream uint64, mean time.Duration, do func(*rand.Rand)) {
	r := rand.New(rand.NewPCG(w.seed, stream))
	w.clients.Go(func() {
		for {
			select {
			case <-w.stop:
				return
			case <-time.After(pause(r, mean+time.Duration(w.extraPause.Load()))):
				do(r)
			}
		}
	})
}

// unload ends the clients.
func (w *workload) unload() {
	select {
	case <-w.stop:
	default:
		close(w.stop)
	}
	w.clients.Wait()
}

// keys are those of the clients: only a few at a time, so that clients contend, and each for a
// limited number of calls. One in five is tied to nothing.
type keys [8]atomic.Int64

const keyCalls = 250

func (k *keys) draw(r *rand.Rand) (name string, lasts bool) {
	i := r.IntN(len(k))
	n := int(k[i].Add(1) / keyCalls)
	return keyName(i, n), (i+n)%5 == 0
}

// used returns the names of all keys so far.
func (k *keys) used() (names []string) {
	for i := range k {
		for n := range k[i].Load()/keyCalls + 1 {
			names = append(names, keyName(i, int(n)))
		}
	}
	return names
}

func keyName(i, n int) string { return fmt.Sprintf("k%d_%d", i, n) }

// anyNode is a node that runs, and sometimes one that is stopped; nil if there is none.
func (w *world) anyNode(r *rand.Rand) (*cluster.Node, int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	h := w.hosts[r.IntN(len(w.hosts))]
	if h.busy && r.IntN(10) > 0 {
		return nil, 0
	}
	return h.node, h.index
}

// draw makes a call on a node, from a machine. A put of a key that does not last is tied to a
// deadline, or has to be tied to a process.
func (w *world) draw(r *rand.Rand, at, from int) (c *call, tied bool) {
	key, lasts := w.keys.draw(r)
	c = &call{key: key, at: at, from: from, put: r.IntN(2) == 0, timeout: int64(200*time.Millisecond) << r.IntN(6)}
	if !c.put {
		return c, false
	}
	c.value = fmt.Sprint("v", w.values.Add(1))
	if !lasts && r.IntN(3) == 0 {
		c.until = time.Now().UnixMilli() + r.Int64N(2000)
	}
	return c, !lasts && c.until == 0
}

func (w *world) callGo(r *rand.Rand) {
	n, at := w.anyNode(r)
	if n == nil {
		return
	}
	c, tied := w.draw(r, at, at)
	o := cluster.Options{Timeout: time.Duration(c.timeout), FailFast: r.IntN(5) == 0}
	if c.until != 0 {
		o.Until = time.UnixMilli(c.until)
	}
	if tied {
		w.mu.Lock()
		if len(w.procs) > 0 {
			c.tie = w.procs[r.IntN(len(w.procs))]
			o.PIDs = []etf.Pid{c.tie.pid}
		}
		w.mu.Unlock()
		if c.tie == nil {
			return
		}
	}
	w.ask(n, c, o)
}

// readAll reads every key on every node.
func (w *world) readAll() {
	var reads sync.WaitGroup
	for _, h := range w.hosts {
		reads.Go(func() {
			const timeout = 10 * time.Second
			for _, key := range w.keys.used() {
				w.ask(h.node, &call{key: key, at: h.index, from: h.index, timeout: int64(timeout)}, cluster.Options{Timeout: timeout})
			}
			for _, key := range w.textKeys.used() {
				w.getText(h.index, key, timeout)
			}
		})
	}
	reads.Wait()
}

// ask makes a call of the API.
func (w *world) ask(n *cluster.Node, c *call, o cluster.Options) {
	w.begins(c)
	var got cluster.Result
	var err error
	if c.put {
		got, err = n.Put(etf.Atom(c.key), etf.Atom(c.value), o)
	} else {
		got, err = n.Get(etf.Atom(c.key), o)
	}
	w.ends(c, goAnswer(n, got, err))
}

// goAnswer converts the result of a call of the API that has just returned on a node.
func goAnswer(n *cluster.Node, got cluster.Result, err error) answer {
	a := answer{end: now(), err: err, gaveUp: errors.Is(err, context.DeadlineExceeded) || errors.Is(err, paxoskv.ErrNoQuorum)}
	switch {
	case err == nil:
		a.outcome, a.got, a.rev = found, fmt.Sprint(got.Value), internalRev(got.Rev)
	case errors.Is(err, paxoskv.ErrChanged):
		a.outcome, a.got, a.rev = changed, fmt.Sprint(got.Value), internalRev(got.Rev)
	case errors.Is(err, paxoskv.ErrNotFound):
		a.outcome = absent
	case errors.Is(err, spawn.ErrNoReply) && n.Running():
		a.end = 0
	case !errors.Is(err, spawn.ErrNoReply) && !errors.Is(err, paxoskv.ErrIndeterminate):
		a.outcome = refused
	}
	return a
}

func internalRev(r paxoskv.Rev) paxos.Rev {
	return paxos.Rev{Counter: r.Token, Proposer: paxos.NodeID{Name: r.Node, Incarnation: r.Incarnation}}
}

func publicRev(r paxos.Rev) paxoskv.Rev {
	return paxoskv.Rev{Token: r.Counter, Node: r.Proposer.Name, Incarnation: r.Proposer.Incarnation}
}

// callErlang calls a gen_server of the store. What it puts is tied to a process of its own node,
// which lives for a moment.
func (w *world) callErlang(r *rand.Rand, e *beam.Node) {
	n, at := w.anyNode(r)
	if n == nil {
		return
	}
	c, tied := w.draw(r, at, w.nodes)
	const margin = 2000 // longer than the store may take, so that its answer says what happened
	options, life := fmt.Sprintf("rev, {timeout, %d}", c.timeout/1e6), r.IntN(500)
	if c.until != 0 {
		options += fmt.Sprintf(", {until, %d}", c.until)
	}
	if tied {
		c.tie = &process{machine: w.nodes}
		options += fmt.Sprintf(", {pid, spawn(fun() -> timer:sleep(%d) end)}", life)
	}
	server, request := "Learner", fmt.Sprintf("{get, %s, [%s]}", c.key, options)
	if c.put {
		server, request = "Proposer", fmt.Sprintf("{put, %s, %s, [%s]}", c.key, c.value, options)
	}
	c.timeout += margin * 1e6
	w.begins(c)
	if tied {
		c.tie.born, c.tie.end = c.begin, c.begin+int64(life)*1e6
	}
	a := w.erlangAnswer(e.Eval("catch gen_server:call({'PaxosKV.%s', '%s'}, %s, %d)", server, n.Name, request, c.timeout/1e6))
	if tied {
		c.tie.ended = a.end + int64(life)*1e6
	}
	w.ends(c, a)
}

// erlangAnswer parses the result of a call that has just returned on an Erlang node.
func (w *world) erlangAnswer(text string) answer {
	a := answer{end: now(), err: errors.New(text)}
	v, _ := term.Parse(text)
	t, _ := v.(etf.Tuple)
	if strings.HasPrefix(text, "{error,{changed,") {
		t, a.outcome = t[1].(etf.Tuple), changed
	} else if len(t) == 3 && t[0] == etf.Atom("ok") {
		a.outcome, a.err = found, nil
	}
	if a.outcome != unknown {
		rev := t[2].(etf.Tuple)
		a.got, a.rev.Proposer.Name = fmt.Sprint(t[1]), string(rev[1].([]byte))
		_, err := fmt.Sscan(fmt.Sprint(rev[0], rev[2]), &a.rev.Counter, &a.rev.Proposer.Incarnation)
		require.NoError(w.t, err, text)
	} else if text == "ok" {
		a.outcome, a.err = absent, nil
	} else if text == "{error,not_found}" {
		a.outcome = absent
	} else if strings.HasPrefix(text, "{error,") && text != "{error,indeterminate}" {
		a.outcome = refused
	}
	return a
}

// turnOver starts a process on a node, to tie keys to, and ends another one if there are many.
func (w *world) turnOver(r *rand.Rand) {
	const most, patience = 4, 20 * time.Second
	w.mu.Lock()
	var old *process
	if len(w.procs) > most {
		i := r.IntN(len(w.procs))
		old = w.procs[i]
		w.procs = append(w.procs[:i:i], w.procs[i+1:]...)
		old.end = now()
	}
	w.mu.Unlock()
	if old != nil {
		err := old.node.Agent.Call("End", agent.End{PID: old.pid, Kill: r.IntN(2) == 0, Reason: "done"}, &struct{}{}, patience)
		if err == nil || !old.node.Running() {
			w.mu.Lock()
			old.ended = now()
			w.mu.Unlock()
		}
	}
	n, at := w.anyNode(r)
	if n == nil {
		return
	}
	p := &process{machine: at, born: now(), node: n}
	if n.Agent.Call("Spawn", struct{}{}, &p.pid, patience) == nil {
		w.mu.Lock()
		w.procs = append(w.procs, p)
		w.mu.Unlock()
	}
}
