package sup_test

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// heir reports the state that it loads, and saves the next number in a slow Terminate.
type heir struct {
	gen.Server
	loaded chan<- int
}

func (h *heir) Init(p *gen.ServerProcess, _ ...etf.Term) error {
	var n int
	err := entity.Load(p, &n)
	p.State = n
	h.loaded <- n
	return err
}

func (h *heir) Terminate(p *gen.ServerProcess, _ string) {
	time.Sleep(50 * time.Millisecond)
	_ = entity.Save(p, p.State.(int)+1) // the successor reports whether it has succeeded
}

func TestSingletonSavesInTerminateBeforeItsSuccessorStarts(t *testing.T) {
	t.Parallel()
	for _, nested := range []bool{false, true} {
		t.Run(fmt.Sprint("below a supervisor: ", nested), func(t *testing.T) {
			t.Parallel()
			c, loaded := apptest.Cluster(t, 3), make(chan int, 10)
			child := sup.Singleton("solo", func(uint64) gen.SupervisorChildSpec {
				spec := gen.SupervisorChildSpec{Child: &heir{loaded: loaded}}
				if nested {
					return gen.SupervisorChildSpec{Child: apptest.Supervisor(spec)}
				}
				return spec
			})
			standBy := func(i int) gen.Process {
				p, err := c.Node(i).Spawn("", gen.ProcessOptions{}, apptest.Supervisor(child))
				require.NoError(t, err)
				return p
			}
			first := standBy(0)
			require.Equal(t, 0, expect.Receive(t, "the first instance", loaded))
			standBy(1)
			require.NoError(t, first.Exit("shutdown"))
			require.Equal(t, 1, expect.Receive(t, "the instance after the supervisor's exit", loaded))
			standBy(2)
			require.NoError(t, c.Store(1).Close())
			require.Equal(t, 2, expect.Receive(t, "the instance after Close", loaded))
		})
	}
}

// busy stays in its first callback until it gets an exit signal, and reports the reason of
// Terminate.
type busy struct {
	gen.Server
	entered chan struct{}
	reason  chan string
}

func (b *busy) Init(p *gen.ServerProcess, _ ...etf.Term) error { return p.Send(p.Self(), "work") }

func (b *busy) HandleInfo(p *gen.ServerProcess, _ etf.Term) gen.ServerStatus {
	b.entered <- struct{}{}
	<-p.Context().Done()
	return gen.ServerStatusOK
}

func (b *busy) Terminate(_ *gen.ServerProcess, reason string) { b.reason <- reason }

// After the callback, gen.Server selects at random between the signal and the canceled context. So
// the test stops many singletons.
func TestBusySingletonTerminatesWithShutdown(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	actor := &busy{entered: make(chan struct{}, 1), reason: make(chan string, 1)}
	for name := range 20 {
		child := sup.Singleton(name, func(uint64) gen.SupervisorChildSpec {
			return gen.SupervisorChildSpec{Child: actor}
		})
		keeper, err := n.Spawn("", child.Options, child.Child)
		require.NoError(t, err)
		expect.Receive(t, "the start of the callback", actor.entered)
		require.NoError(t, keeper.Exit("shutdown"))
		require.Equal(t, "shutdown", expect.Receive(t, "the reason of Terminate", actor.reason))
	}
}

// brokenTroupe is a supervisor that cannot start its child. ergo never returns from the Spawn of
// such a supervisor.
type brokenTroupe struct {
	stage
	child gen.SupervisorChildSpec
}

func (s *brokenTroupe) Init(...etf.Term) (gen.SupervisorSpec, error) {
	spec, err := s.stage.Init()
	spec.Children = []gen.SupervisorChildSpec{s.child}
	return spec, err
}

func TestSingletonThatFailsToStartLetsOthersTry(t *testing.T) {
	t.Parallel()
	failing := func(err error) gen.SupervisorChildSpec {
		return gen.SupervisorChildSpec{Child: &soloist{init: func(*gen.ServerProcess) error { return err }}}
	}
	for name, broken := range map[string]func() gen.SupervisorChildSpec{
		"error":  func() gen.SupervisorChildSpec { return failing(errors.New("no database")) },
		"ignore": func() gen.SupervisorChildSpec { return failing(entity.ErrIgnore) },
		"panic":  func() gen.SupervisorChildSpec { panic("no specification") },
		"child of a supervisor": func() gen.SupervisorChildSpec {
			s := newStage(nil)
			return gen.SupervisorChildSpec{Child: &brokenTroupe{stage: *s, child: failing(errors.New("no database"))}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, s := apptest.Cluster(t, 2), newStage(nil)
			var attempts atomic.Int64
			child := sup.Singleton("solo", func(uint64) gen.SupervisorChildSpec {
				attempts.Add(1)
				return broken()
			})
			keeper, err := c.Node(0).Spawn("", child.Options, child.Child)
			require.NoError(t, err)
			expect.Eventually(t, "it tries again", func() bool { return attempts.Load() >= 3 })
			s.start(t, c.Node(1))
			awaitFound(t, c.Store(0), s.awaitStart(t))
			require.True(t, keeper.IsAlive())
		})
	}
}

// tally counts its running instances.
type tally struct {
	gen.Server
	running atomic.Int64
}

func (a *tally) Init(*gen.ServerProcess, ...etf.Term) error {
	a.running.Add(1)
	return nil
}

func (a *tally) Terminate(*gen.ServerProcess, string) { a.running.Add(-1) }

func TestManySingletonsStartTogether(t *testing.T) {
	parts.Long(t)
	const singletons = 2000
	c, actor := apptest.Cluster(t, 3), new(tally)
	for i := range 3 {
		for name := range singletons {
			child := sup.Singleton(name, func(uint64) gen.SupervisorChildSpec { return gen.SupervisorChildSpec{Child: actor} })
			_, err := c.Node(i).Spawn("", child.Options, child.Child)
			require.NoError(t, err)
		}
	}
	expect.Eventually(t, "all run", func() (bool, any) { return actor.running.Load() == singletons, actor.running.Load() })
}
