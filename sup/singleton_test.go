package sup_test

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/leaks"
)

// lifeEvent is the start of an instance of the singleton, or its exit.
type lifeEvent struct {
	process gen.Process
	token   uint64
	exited  bool
}

// soloist is an instance that reports its start and its exit.
type soloist struct {
	gen.Server
	events chan<- lifeEvent
	// init, if set, runs in Init.
	init func(p *gen.ServerProcess) error
}

func (s *soloist) Init(p *gen.ServerProcess, args ...etf.Term) error {
	if s.init != nil {
		if err := s.init(p); err != nil {
			return err
		}
	}
	s.events <- lifeEvent{process: p.Process, token: args[0].(uint64)}
	return nil
}

func (s *soloist) HandleInfo(_ *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	if reason, ok := message.(string); ok {
		return gen.ServerStatusStopWithReason(reason)
	}
	return gen.ServerStatusOK
}

func (s *soloist) Terminate(p *gen.ServerProcess, _ string) {
	s.events <- lifeEvent{process: p.Process, exited: true}
}

// stage is a supervisor with the singleton "solo".
type stage struct {
	gen.Supervisor
	events chan lifeEvent
	init   func(p *gen.ServerProcess) error
}

func newStage(init func(p *gen.ServerProcess) error) *stage {
	return &stage{events: make(chan lifeEvent, 100), init: init}
}

func (s *stage) child() gen.SupervisorChildSpec {
	return sup.Singleton("solo", func(token uint64) gen.SupervisorChildSpec {
		return gen.SupervisorChildSpec{Name: "solo", Child: &soloist{events: s.events, init: s.init}, Args: []etf.Term{token}}
	})
}

func (s *stage) Init(...etf.Term) (gen.SupervisorSpec, error) {
	return gen.SupervisorSpec{Children: []gen.SupervisorChildSpec{s.child()}, Strategy: gen.SupervisorStrategy{
		Type: gen.SupervisorStrategyOneForOne, Restart: gen.SupervisorStrategyRestartPermanent, Intensity: 10, Period: 10}}, nil
}

func (s *stage) start(t *testing.T, n node.Node) gen.Process {
	p, err := n.Spawn("", gen.ProcessOptions{}, s)
	require.NoError(t, err)
	return p
}

func (s *stage) awaitStart(t *testing.T) lifeEvent {
	t.Helper()
	e := expect.Receive(t, "an instance starts", s.events)
	require.False(t, e.exited)
	return e
}

// awaitExit requires that the next event is the exit of old.
func (s *stage) awaitExit(t *testing.T, old lifeEvent) {
	t.Helper()
	e := expect.Receive(t, "the instance exits", s.events)
	require.True(t, e.exited, "a second instance has started")
	require.Equal(t, old.process.Self(), e.process.Self())
}

// awaitSuccessor requires that old exits, and that an instance with a higher token then starts.
func (s *stage) awaitSuccessor(t *testing.T, old lifeEvent) lifeEvent {
	t.Helper()
	s.awaitExit(t, old)
	next := s.awaitStart(t)
	require.Greater(t, next.token, old.token)
	return next
}

func (e lifeEvent) node() (i int) {
	_, _ = fmt.Sscanf(string(e.process.Self().Node), "node%d@", &i)
	return i
}

func awaitFound(t *testing.T, kv *paxoskv.Store, e lifeEvent) {
	t.Helper()
	expect.Eventually(t, "the singleton is found", func() (bool, any) {
		pid, err := kv.WhereisSingleton(apptest.Context(t), "solo")
		return pid == e.process.Self(), err
	})
}

func TestSingletonMovesWithoutOverlap(t *testing.T) {
	t.Parallel()
	c, s := apptest.Cluster(t, 3), newStage(nil)
	_, err := c.Store(0).WhereisSingleton(apptest.Context(t), "solo")
	require.ErrorIs(t, err, paxoskv.ErrNotFound)
	var supervisors []gen.Process
	for i := range 3 {
		supervisors = append(supervisors, s.start(t, c.Node(i)))
	}
	current := s.awaitStart(t)
	for i := range 3 {
		awaitFound(t, c.Store(i), current)
	}

	isolated := current.node()
	c.Partition(isolated)
	current = s.awaitSuccessor(t, current)
	c.Heal()
	awaitFound(t, c.Store(isolated), current)

	require.NoError(t, current.process.Send(current.process.Self(), "crash"))
	current = s.awaitSuccessor(t, current)

	// The supervisors stop one after the other, so the node that was isolated gets its turn too.
	for range 2 {
		require.NoError(t, supervisors[current.node()].Exit("shutdown"))
		current = s.awaitSuccessor(t, current)
	}
	awaitFound(t, c.Store(0), current)
}

func TestSingletonRunsOnlyWithQuorum(t *testing.T) {
	t.Parallel()
	c, s := apptest.Cluster(t, 3), newStage(func(p *gen.ServerProcess) error {
		p.SetTrapExit(true) // and it ignores the signal, so it has to be killed
		return nil
	})
	s.start(t, c.Node(0))
	first := s.awaitStart(t)
	c.Partition(0)
	s.awaitExit(t, first)
	c.Heal()
	second := s.awaitStart(t)
	require.Greater(t, second.token, first.token)

	s.start(t, c.Node(1))
	c.Stop(0)
	expect.Eventually(t, "another node takes over", func() bool { return c.Node(1).ProcessByName("solo") != nil })
}

func TestSingletonExitsWithFinishedInstance(t *testing.T) {
	leaks.Check(t, func() {
		t.Run("cluster", func(t *testing.T) {
			var failures atomic.Int64
			n := apptest.Cluster(t, 1).Node(0)
			release := make(chan struct{})
			s := newStage(func(*gen.ServerProcess) error {
				<-release
				if failures.Add(1) == 1 {
					return errors.New("no database")
				}
				return nil
			})
			observer := apptest.Spawn(t, n)
			startKeeper := func() gen.Process {
				keeper, err := n.Spawn("", gen.ProcessOptions{}, s.child().Child)
				require.NoError(t, err)
				observer.MonitorProcess(keeper.Self())
				return keeper
			}
			reason := func() string { return expect.Receive(t, "the child exits", observer.Messages).(gen.MessageDown).Reason }

			keeper := startKeeper()
			close(release)
			instance := s.awaitStart(t).process // the failed instance has not kept its local name
			expect.Eventually(t, "the instance is a child", func() bool {
				children, err := keeper.Children()
				return err == nil && len(children) == 1 && children[0] == instance.Self()
			})
			require.NoError(t, observer.Send(instance.Self(), "shutdown"))
			require.Equal(t, "shutdown", reason())
		})
	})
}

func TestForeignValueIsNoSingleton(t *testing.T) {
	t.Parallel()
	kv, ctx := apptest.Cluster(t, 1).Store(0), apptest.Context(t)
	gone := etf.Pid{Node: "absent@127.0.0.1", ID: 5, Creation: 1}
	for name, value := range []any{etf.Atom("node"), etf.Tuple{1, 2}, etf.Tuple{gone, gone}} {
		_, err := kv.Put(ctx, etf.Tuple{etf.Atom("paxos_kv_singleton"), name}, value)
		require.NoError(t, err)
		_, err = kv.WhereisSingleton(ctx, name)
		require.ErrorIs(t, err, paxoskv.ErrNotFound)
	}
}

// troupe is a supervisor that runs as a singleton.
type troupe struct{ stage }

func (s *troupe) Init(args ...etf.Term) (gen.SupervisorSpec, error) {
	spec, err := s.stage.Init()
	spec.Children = []gen.SupervisorChildSpec{{Child: &soloist{events: s.events}, Args: args}}
	return spec, err
}

func TestSingletonSupervisorStopsItsChildren(t *testing.T) {
	t.Parallel()
	c, s := apptest.Cluster(t, 3), newStage(nil)
	child := sup.Singleton("solo", func(token uint64) gen.SupervisorChildSpec {
		return gen.SupervisorChildSpec{Child: &troupe{*s}, Args: []etf.Term{token}}
	})
	for i := range 3 {
		_, err := c.Node(i).Spawn("", child.Options, child.Child)
		require.NoError(t, err)
	}
	first := s.awaitStart(t)
	c.Partition(first.node())
	s.awaitSuccessor(t, first)
}
