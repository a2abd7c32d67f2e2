package stock

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo"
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
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// The nodes of a migration are processes, because ergo's EPMD server stops only with its process.
const programEnv = "PAXOSKV_STOCK_PROGRAM"

func TestMain(m *testing.M) {
	if !spawn.Serve(programEnv, startProgram) {
		os.Exit(m.Run())
	}
}

// programConfig is the configuration of a Program.
type programConfig struct {
	Name     string
	Port     uint16
	Migrated bool
}

// Program is an ergo application with the store, which a test controls through net/rpc.
type Program struct {
	node   node.Node
	kv     *paxoskv.Store
	worker gen.Process
}

// Order is a registered type that the actors exchange.
type Order struct {
	From   string
	Number int64
}

func startProgram(config programConfig) (_ any, err error) {
	if _, err := etf.RegisterType(Order{}, etf.RegisterTypeOptions{Strict: true}); err != nil {
		return nil, err
	}
	o := node.Options{Listeners: []node.Listener{{Listen: config.Port}}, System: node.System{DisableAnonMetrics: true},
		Applications: []gen.ApplicationBehavior{app.New(app.Options{InMemory: true, Join: a, Logger: slog.Default()})}}
	p := new(Program)
	if config.Migrated {
		p.node, err = dist.StartNode(config.Name, cookie, o)
	} else {
		o.Registrar = ergodist.CreateRegistrarWithLocalEPMD(loopback, epmd.Port())
		o.Handshake = apptest.ErgoHandshake(ergodist.DefaultHandshakeVersion, false)
		p.node, err = ergo.StartNode(config.Name, cookie, o)
	}
	if err != nil {
		return nil, err
	}
	if _, err = p.node.Spawn("echo", gen.ProcessOptions{}, &echo{}); err != nil {
		return nil, err
	}
	p.worker, err = p.node.Spawn("", gen.ProcessOptions{}, &worker{})
	if err != nil {
		return nil, err
	}
	p.kv, err = paxoskv.Of(p.node)
	return p, err
}

// worker is the application's actor. For an Exchange it calls an actor and the store on another
// node.
type worker struct{ gen.Server }

// Exchange is one round of work with the node To.
type Exchange struct {
	To     string
	Number int64
}

func (*worker) HandleDirect(p *gen.ServerProcess, _ etf.Ref, message any) (any, gen.DirectStatus) {
	x := message.(Exchange)
	order := Order{From: p.NodeName(), Number: x.Number}
	if reply, err := p.CallWithTimeout(gen.ProcessID{Name: "echo", Node: x.To}, order, 25); reply != order {
		return nil, fmt.Errorf("the actor replied %#v: %v", reply, err)
	}
	request := etf.Tuple{etf.Atom("put"), x.Number, "value", etf.List{etf.Tuple{etf.Atom("timeout"), 20_000}}}
	reply, err := p.CallWithTimeout(gen.ProcessID{Name: "PaxosKV.Proposer", Node: x.To}, request, 25)
	if t, _ := reply.(etf.Tuple); len(t) != 2 || t[0] != ok || t[1] != "value" {
		return nil, fmt.Errorf("the store replied %#v: %v", reply, err)
	}
	return nil, nil
}

// Exchange has the worker do one round of work.
func (p *Program) Exchange(x Exchange, _ *struct{}) error {
	_, err := p.worker.DirectWithTimeout(x, int(expect.Timeout.Seconds()))
	return err
}

// IsReady reports whether all three members are connected, and this one votes.
func (p *Program) IsReady(_ struct{}, ready *bool) error {
	_, _, voting := bucket.OfNode(p.node).Driver.Membership()
	*ready = voting && len(p.kv.Cluster().Members) == 3
	return nil
}

// Hold ties a key to the worker.
func (p *Program) Hold(key string, _ *struct{}) error {
	_, err := p.kv.Put(context.Background(), key, 1, paxoskv.TiedToPID(p.worker.Self()))
	return err
}

// Has reports whether a key exists.
func (p *Program) Has(key string, found *bool) error {
	_, err := p.kv.Get(context.Background(), key)
	*found = err == nil
	if errors.Is(err, paxoskv.ErrNotFound) {
		return nil
	}
	return err
}

// Count returns the number of keys of exchanges.
func (p *Program) Count(_ struct{}, n *int64) error {
	for e, err := range p.kv.Scan(context.Background()) {
		if err != nil {
			return err
		}
		if e.Value == "value" {
			*n++
		}
	}
	return nil
}

// program is the test's handle of a Program.
type program struct {
	*spawn.Process
	spawn.Client
}

func ask[R any](t *testing.T, p program, method string, args any) (reply R) {
	t.Helper()
	require.NoError(t, p.Call(method, args, &reply, expect.Timeout))
	return reply
}

// migration is a cluster of three programs under continuous load.
type migration struct {
	t     *testing.T
	ports []int // of the nodes, then of EPMD
	logs  [3]spawn.Logs
	// mu is held for each exchange. A node is out of service, and takes part in no exchange, while
	// it restarts.
	mu           sync.Mutex
	programs     [3]program
	outOfService int
	exchanges    atomic.Int64
}

func (m *migration) start(i int, migrated bool) {
	config, err := json.Marshal(programConfig{Name: names[i], Port: uint16(m.ports[i]), Migrated: migrated})
	require.NoError(m.t, err)
	self, err := os.Executable()
	require.NoError(m.t, err)
	p, err := spawn.Start(spawn.Main(), &m.logs[i], self, nil, []string{programEnv + "=" + string(config), fmt.Sprint(epmd.PortEnv, "=", m.ports[3])})
	require.NoError(m.t, err)
	m.t.Cleanup(p.Kill)
	m.programs[i] = program{p, spawn.NewClient(p)}
	ask[bool](m.t, m.programs[i], "IsReady", struct{}{}) // it has started
}

func (m *migration) awaitReady() {
	for i, p := range m.programs {
		expect.Eventually(m.t, names[i]+" to be ready", func() bool { return ask[bool](m.t, p, "IsReady", struct{}{}) })
	}
}

// load runs exchanges between all pairs of nodes in service, until ctx is done or one fails.
func (m *migration) load(ctx context.Context) (err error) {
	for round := 0; ctx.Err() == nil && err == nil; round++ {
		m.mu.Lock()
		if from, to := round%3, round/3%3; from != to && from != m.outOfService && to != m.outOfService {
			if err = m.programs[from].Call("Exchange", Exchange{names[to], m.exchanges.Add(1)}, new(struct{}), expect.Timeout); err != nil {
				m.t.Errorf("exchange from %s to %s: %v", names[from], names[to], err)
			}
		}
		m.mu.Unlock()
	}
	return err
}

func (m *migration) takeOutOfService(i int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.outOfService = i
}

func (m *migration) awaitExchanges() {
	target := m.exchanges.Load() + 12
	expect.Eventually(m.t, "exchanges", func() bool { return m.exchanges.Load() >= target || m.t.Failed() })
}

// The node that starts first serves EPMD, and is restarted first.
func TestClusterMigratesNodeByNode(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	for name, firstMigrated := range map[string]bool{"ergo serves EPMD": false, "dist serves EPMD": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := &migration{t: t, ports: ports.Free(t, 4), outOfService: -1}
			t.Cleanup(func() {
				for i := range m.logs {
					if fault := m.logs[i].Fault(); fault != "" || t.Failed() {
						t.Errorf("%s %s logged:\n%s", names[i], fault, m.logs[i].Excerpt())
					}
				}
			})
			for i := range m.programs {
				m.start(i, i == 0 && firstMigrated)
			}
			m.awaitReady()
			for i, p := range m.programs {
				ask[struct{}](t, p, "Hold", names[i])
			}
			ctx, stop := context.WithCancel(t.Context())
			var load sync.WaitGroup
			load.Go(func() { _ = m.load(ctx) })
			defer load.Wait()
			defer stop()
			for i := range m.programs {
				m.awaitExchanges()
				m.migrate(i)
			}
			m.awaitExchanges()
			stop()
			load.Wait()
			require.Equal(t, m.exchanges.Load(), ask[int64](t, m.programs[0], "Count", struct{}{}))
		})
	}
}

// migrate restarts a node with dist.StartNode. The key of its worker is erased, and those of the
// other workers stay.
func (m *migration) migrate(i int) {
	t, survivor := m.t, m.programs[(i+1)%3]
	m.takeOutOfService(i)
	m.programs[i].Kill()
	m.awaitExchanges()
	m.start(i, true)
	m.awaitReady()
	expect.Eventually(t, "the worker's key to be erased", func() bool { return !ask[bool](t, survivor, "Has", names[i]) })
	for _, other := range []int{(i + 1) % 3, (i + 2) % 3} {
		require.True(t, ask[bool](t, m.programs[i], "Has", names[other]), "the key of %s", names[other])
	}
	ask[struct{}](t, m.programs[i], "Hold", names[i])
	m.takeOutOfService(-1)
}
