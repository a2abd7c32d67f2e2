package entity_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// The requests of a counter. It returns any other request unchanged.
const (
	// add increments and saves, and bump only increments. Both return the count, as get does.
	add, bump, get = etf.Atom("add"), etf.Atom("bump"), etf.Atom("get")
	stop           = etf.Atom("stop")
	// custom runs counter.custom.
	custom = etf.Atom("custom")
)

// counter is the actor of the tests. It saves in Terminate if it has unsaved increments.
type counter struct {
	gen.Server
	// init, custom and terminate are optional callbacks.
	init      func(p *gen.ServerProcess, id string) error
	custom    func(p *gen.ServerProcess, from gen.ServerFrom) (etf.Term, gen.ServerStatus)
	terminate func(p *gen.ServerProcess, reason string)

	mu sync.Mutex
	// running has the instances of each id between their Init and the end of their Terminate.
	running map[string][]etf.Pid
	starts  int
}

type count struct {
	id      string
	n       int
	unsaved bool
}

func (c *counter) Init(p *gen.ServerProcess, args ...etf.Term) error {
	state := &count{id: args[0].(string)}
	p.State = state
	err := entity.Load(p, &state.n)
	if err == nil && c.init != nil {
		err = c.init(p, state.id)
	}
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.running == nil {
		c.running = make(map[string][]etf.Pid)
	}
	c.running[state.id] = append(c.running[state.id], p.Self())
	c.starts++
	return nil
}

func (c *counter) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, request etf.Term) (etf.Term, gen.ServerStatus) {
	state := p.State.(*count)
	switch name, _ := request.(etf.Atom); name {
	case add:
		state.n++
		return state.n, entity.Save(p, state.n)
	case bump:
		state.n++
		state.unsaved = true
		return state.n, gen.ServerStatusOK
	case get:
		return state.n, gen.ServerStatusOK
	case stop:
		return true, gen.ServerStatusStop
	case custom:
		return c.custom(p, from)
	}
	return request, gen.ServerStatusOK
}

func (c *counter) HandleCast(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	_, status := c.HandleCall(p, gen.ServerFrom{}, message)
	return status
}

func (c *counter) Terminate(p *gen.ServerProcess, reason string) {
	state := p.State.(*count)
	if c.terminate != nil {
		c.terminate(p, reason)
	}
	if state.unsaved {
		_ = entity.Save(p, state.n) // the tests check the count of the next instance
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var others []etf.Pid
	for _, pid := range c.running[state.id] {
		if pid != p.Self() {
			others = append(others, pid)
		}
	}
	c.running[state.id] = others
}

// byNode returns the number of running instances on each node.
func (c *counter) byNode() map[int]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts := make(map[int]int)
	for _, pids := range c.running {
		for _, pid := range pids {
			counts[indexOf(pid)]++
		}
	}
	return counts
}

func (c *counter) started() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.starts
}

// indexOf returns the number of a process's node.
func indexOf(p etf.Pid) (i int) {
	_, _ = fmt.Sscanf(string(p.Node), "node%d@", &i)
	return i
}

// gate blocks callbacks until it is opened, at the latest when the test finishes.
type gate struct {
	entered chan struct{}
	opened  chan struct{}
	open    func()
}

func newGate(t *testing.T) *gate {
	g := &gate{entered: make(chan struct{}, 1000), opened: make(chan struct{})}
	g.open = sync.OnceFunc(func() { close(g.opened) })
	context.AfterFunc(t.Context(), g.open)
	return g
}

func (g *gate) pass() {
	g.entered <- struct{}{}
	<-g.opened
}

func (g *gate) awaitEntered(t *testing.T) {
	t.Helper()
	expect.Receive(t, "a callback reaches the gate", g.entered)
}

// logBuffer collects the log of a cluster.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logBuffer) await(t *testing.T, text string) {
	t.Helper()
	expect.Eventually(t, "the log has "+text, func() bool { return strings.Contains(l.String(), text) })
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// fixture is a cluster with one kind.
type fixture struct {
	*paxoskvtest.Cluster
	entity.Kind
	t   *testing.T
	log *logBuffer
}

// start starts a cluster whose nodes all host a kind, also after a restart.
func start(t *testing.T, nodes int, kind entity.Kind) *fixture {
	f := startWith(t, nodes, kind, paxoskvtest.Options{Node: func(_ int, o *node.Options) {
		kind.Name = "counters"
		o.Applications = append(o.Applications, apptest.Application("mine", apptest.Supervisor(kind.Host())))
	}})
	for i := range nodes {
		f.awaitHosts(i, nodes)
	}
	return f
}

// startWith starts a cluster without adding hosts.
func startWith(t *testing.T, nodes int, kind entity.Kind, o paxoskvtest.Options) *fixture {
	f := &fixture{Kind: kind, t: t, log: new(logBuffer)}
	f.Name = "counters"
	o.Store.Logger = slog.New(slog.NewTextHandler(f.log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(f.log)
		}
	})
	f.Cluster = apptest.ClusterWith(t, nodes, o)
	return f
}

// host starts a supervisor with a host of a kind on node i.
func (f *fixture) host(i int, kind entity.Kind) gen.Process {
	p, err := f.Node(i).Spawn("", gen.ProcessOptions{}, apptest.Supervisor(kind.Host()))
	require.NoError(f.t, err)
	return p
}

// awaitHosts waits until node i knows n hosts.
func (f *fixture) awaitHosts(i, n int) {
	f.t.Helper()
	expect.Eventually(f.t, "the node knows the hosts", func() (bool, any) {
		hosts := f.Hosts(f.Node(i))
		return len(hosts) == n, hosts
	})
}

// try calls an entity from node i.
func (f *fixture) try(i int, id string, request any) (n int, err error) {
	ctx, cancel := context.WithTimeout(f.t.Context(), expect.Timeout)
	defer cancel()
	err = f.Call(ctx, f.Node(i), id, request, &n)
	return n, err
}

func (f *fixture) call(i int, id string, request any) int {
	f.t.Helper()
	n, err := f.try(i, id, request)
	require.NoError(f.t, err)
	return n
}

// send makes a call whose reply is no number.
func (f *fixture) send(i int, id string, request any) error {
	return f.Call(apptest.Context(f.t), f.Node(i), id, request, nil)
}

func (f *fixture) pid(i int, id string) etf.Pid {
	f.t.Helper()
	pid, err := f.Start(apptest.Context(f.t), f.Node(i), id)
	require.NoError(f.t, err)
	return pid
}

// idOn starts entities until one runs on node i, and returns its id.
func (f *fixture) idOn(i int) string {
	for n := 0; ; n++ {
		if id := fmt.Sprint("probe", n); indexOf(f.pid(i, id)) == i {
			return id
		}
	}
}

func (f *fixture) key(id string) etf.Term {
	return etf.Tuple{etf.Atom("paxos_kv_entity"), etf.Atom(f.Name), []byte(id)}
}

// awaitRecord waits until the record of an entity has a value, or is absent if value is nil.
func (f *fixture) awaitRecord(i int, id string, value any) {
	f.t.Helper()
	expect.Eventually(f.t, fmt.Sprint("the record is ", value), func() (bool, any) {
		e, err := f.Store(i).Get(f.t.Context(), f.key(id))
		return (err == nil || errors.Is(err, paxoskv.ErrNotFound)) && fmt.Sprint(e.Value) == fmt.Sprint(value), e.Value
	})
}

func (f *fixture) stats(i int) *status.Stats { return &bucket.OfNode(f.Node(i)).Driver.Stats }

func ids(n int) (all []string) {
	for i := range n {
		all = append(all, fmt.Sprint("id", i))
	}
	return all
}
