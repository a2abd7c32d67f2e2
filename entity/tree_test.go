package entity_test

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// worker traps and ignores exit signals, and has a slow Terminate.
type worker struct {
	gen.Server
	running atomic.Int64
}

func (w *worker) Init(p *gen.ServerProcess, _ ...etf.Term) error {
	p.SetTrapExit(true)
	w.running.Add(1)
	return nil
}

func (*worker) HandleInfo(*gen.ServerProcess, etf.Term) gen.ServerStatus { return gen.ServerStatusOK }

func (w *worker) Terminate(*gen.ServerProcess, string) {
	time.Sleep(200 * time.Millisecond)
	w.running.Add(-1)
}

// nested returns two levels of supervisors above a process.
func nested(b gen.ProcessBehavior) gen.ProcessBehavior {
	return apptest.Supervisor(gen.SupervisorChildSpec{Child: apptest.Supervisor(gen.SupervisorChildSpec{Child: b})})
}

func spawnInContext(p gen.Process, b gen.ProcessBehavior) error {
	_, err := p.Spawn("", gen.ProcessOptions{Context: p.Context()}, b)
	return err
}

func spawnLinked(p gen.Process, b gen.ProcessBehavior) error {
	child, err := p.Spawn("", gen.ProcessOptions{}, b)
	if err != nil {
		return err
	}
	return p.Link(child.Self())
}

// shapes has the ways to start a worker in the tree of a process.
var shapes = map[string]func(gen.Process, gen.ProcessBehavior) error{
	"context":             spawnInContext,
	"link":                spawnLinked,
	"context supervisors": func(p gen.Process, b gen.ProcessBehavior) error { return spawnInContext(p, nested(b)) },
	"link supervisors":    func(p gen.Process, b gen.ProcessBehavior) error { return spawnLinked(p, nested(b)) },
}

// singleton starts a supervisor with a singleton on node 0. The argument of Init is the name.
func (f *fixture) singleton(name string, instance func() gen.ProcessBehavior) {
	child := sup.Singleton(name, func(uint64) gen.SupervisorChildSpec {
		return gen.SupervisorChildSpec{Child: instance(), Args: []etf.Term{name}}
	})
	_, err := f.Node(0).Spawn("", gen.ProcessOptions{}, apptest.Supervisor(child))
	require.NoError(f.t, err)
}

func (f *fixture) awaitSingleton(name string) (p gen.Process) {
	expect.Eventually(f.t, "the singleton runs", func() (bool, any) {
		pid, err := f.Store(0).WhereisSingleton(apptest.Context(f.t), name)
		p = f.Node(0).ProcessByPid(pid)
		return p != nil, err
	})
	return p
}

func TestSuccessorWaitsForTreeOfEntity(t *testing.T) {
	t.Parallel()
	for name, spawn := range shapes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, survivors := new(worker), make(chan int64, 10)
			var starts atomic.Int64
			f := start(t, 1, entity.Kind{Remember: true, Actor: &counter{init: func(p *gen.ServerProcess, _ string) error {
				survivors <- w.running.Load()
				switch starts.Add(1) {
				case 1:
					return spawn(p, w)
				case 2:
					return errors.Join(spawn(p, w), errors.New("no database"))
				}
				return nil
			}}})
			f.Node(0).ProcessByPid(f.pid(0, "alice")).Kill()
			for _, start := range []string{"first start", "start after a kill", "start after a failed Init"} {
				require.Zero(t, expect.Receive(t, start, survivors), start)
			}
		})
	}
}

func TestSuccessorWaitsForTreeOfKilledSupervisor(t *testing.T) {
	t.Parallel()
	f := startWith(t, 1, entity.Kind{}, paxoskvtest.Options{})
	w, survivors := new(worker), make(chan int64, 10)
	f.singleton("solo", func() gen.ProcessBehavior {
		survivors <- w.running.Load()
		return nested(w)
	})
	f.awaitSingleton("solo").Kill()
	for range 2 {
		require.Zero(t, expect.Receive(t, "a start", survivors))
	}
}

func TestLossStopsTreeOfBlockedProcess(t *testing.T) {
	t.Parallel()
	w, g := new(worker), newGate(t)
	actor := &counter{custom: func(p *gen.ServerProcess, _ gen.ServerFrom) (etf.Term, gen.ServerStatus) {
		p.SetTrapExit(true)
		for _, spawn := range shapes {
			if err := spawn(p, w); err != nil {
				return nil, err
			}
		}
		g.pass()
		return nil, gen.ServerStatusOK
	}}
	f := startWith(t, 3, entity.Kind{Actor: actor}, paxoskvtest.Options{})
	f.host(0, f.Kind)
	f.singleton("solo", func() gen.ProcessBehavior { return actor })
	named := apptest.Spawn(t, f.Node(0))
	_, err := f.Store(0).HoldName(apptest.Context(t), "held", named.Self(), paxoskv.StopOnLoss)
	require.NoError(t, err)
	for _, spawn := range shapes {
		require.NoError(t, spawn(named, w))
	}
	for _, pid := range []etf.Pid{f.pid(0, "alice"), f.awaitSingleton("solo").Self()} {
		require.NoError(t, named.Send(pid, etf.Tuple{etf.Atom("$gen_cast"), custom}))
		g.awaitEntered(t)
	}
	require.EqualValues(t, 3*len(shapes), w.running.Load())

	f.Partition(0)
	expect.Eventually(t, "all workers exit", func() (bool, any) { return w.running.Load() == 0, w.running.Load() })
	require.NotContains(t, f.log.String(), "limit=10s", "the singleton's workers have had the time of a clean stop")
}

// refuser is a process whose Init fails.
type refuser struct{ gen.Server }

func (*refuser) Init(*gen.ServerProcess, ...etf.Term) error { return errors.New("no database") }

func TestProcessesOutsideTreeNeitherStopNorDelaySuccessor(t *testing.T) {
	t.Parallel()
	f := startWith(t, 1, entity.Kind{}, paxoskvtest.Options{})
	peer, err := f.Node(0).Spawn("", gen.ProcessOptions{}, new(worker))
	require.NoError(t, err)
	f.host(0, entity.Kind{Name: f.Name, Shutdown: time.Hour, Actor: &counter{
		custom: func(p *gen.ServerProcess, _ gen.ServerFrom) (etf.Term, gen.ServerStatus) {
			_ = spawnInContext(p, new(refuser)) // ergo keeps this process in its table
			_, err := p.Spawn("detached", gen.ProcessOptions{}, new(worker))
			return true, errors.Join(err, p.Link(peer.Self()))
		}}})
	require.NoError(t, f.send(0, "alice", custom))
	require.NoError(t, f.send(0, "alice", stop))
	f.call(0, "alice", get)
	require.True(t, peer.IsAlive())
	require.NotNil(t, f.Node(0).ProcessByName("detached"))
}

func TestBlockedWorkerDelaysSuccessorByShutdownTime(t *testing.T) {
	t.Parallel()
	g := newGate(t)
	blocked := &counter{terminate: func(*gen.ServerProcess, string) { g.pass() }}
	f := start(t, 1, entity.Kind{Shutdown: 100 * time.Millisecond, Actor: &counter{init: func(p *gen.ServerProcess, id string) error {
		_, err := p.Spawn("", gen.ProcessOptions{Context: p.Context()}, blocked, id)
		return err
	}}})
	require.NoError(t, f.send(0, "alice", stop))
	f.call(0, "alice", get)
	f.log.await(t, "overlap its successor")
}
