package entity_test

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// faulty makes each of its callbacks run, until the chosen one has failed once.
type faulty struct {
	gen.Server
	callback string
	panics   bool
	failed   atomic.Bool
	// restarted is set by the first Init after the failure.
	restarted atomic.Bool
}

func (a *faulty) failIn(callback string) error {
	if callback != a.callback || a.failed.Swap(true) {
		return nil
	}
	if a.panics {
		panic("zu groß")
	}
	return errors.New("zu groß")
}

func (a *faulty) Init(p *gen.ServerProcess, _ ...etf.Term) error {
	if a.failed.Load() {
		a.restarted.Store(true)
		return nil
	}
	switch a.callback {
	case "HandleCall":
		return p.Send(p.Self(), etf.Tuple{etf.Atom("$gen_call"), etf.Tuple{p.Self(), p.MakeRef()}, get})
	case "HandleCast":
		return p.Cast(p.Self(), get)
	case "HandleInfo", "Terminate":
		return p.Send(p.Self(), get)
	case "HandleDirect":
		go func() { _, _ = p.Direct(get) }() // there is no reply
	}
	return a.failIn("Init")
}

func (a *faulty) HandleCall(*gen.ServerProcess, gen.ServerFrom, etf.Term) (etf.Term, gen.ServerStatus) {
	return nil, a.failIn("HandleCall")
}

func (a *faulty) HandleCast(*gen.ServerProcess, etf.Term) gen.ServerStatus {
	return a.failIn("HandleCast")
}

func (a *faulty) HandleInfo(*gen.ServerProcess, etf.Term) gen.ServerStatus {
	if a.callback == "Terminate" {
		return gen.ServerStatusStop
	}
	return a.failIn("HandleInfo")
}

func (a *faulty) HandleDirect(*gen.ServerProcess, etf.Ref, any) (any, gen.DirectStatus) {
	return nil, a.failIn("HandleDirect")
}

func (a *faulty) Terminate(*gen.ServerProcess, string) { _ = a.failIn("Terminate") }

// requireLoggedOnce requires that the failure of an actor is the only error in the log.
func (f *fixture) requireLoggedOnce(a *faulty, id string) {
	t := f.t
	expect.Eventually(t, "the next instance starts", a.restarted.Load)
	bucket.OfNode(f.Node(0)).Driver.Logger().Warn("end of the test")
	f.log.await(t, "end of the test")
	log := f.log.String()
	require.Equal(t, 1, strings.Count(log, "level=ERROR"))
	require.Contains(t, log, "zu groß")
	require.Equal(t, a.panics, strings.Contains(log, "failures_test.go:"), "the log has a stack")
	require.Contains(t, log, id)
}

func TestFailedCallbackIsLoggedOnce(t *testing.T) {
	t.Parallel()
	for failure, callbacks := range map[string][]string{
		"panic": {"specification", "Init", "HandleCall", "HandleCast", "HandleInfo", "HandleDirect", "Terminate"},
		"error": {"Init", "HandleCall", "HandleCast", "HandleInfo"},
	} {
		for _, callback := range callbacks {
			t.Run("singleton/"+failure+"/"+callback, func(t *testing.T) {
				t.Parallel()
				a := &faulty{callback: callback, panics: failure == "panic"}
				f := startWith(t, 1, entity.Kind{}, paxoskvtest.Options{})
				f.singleton("Zoë", func() gen.ProcessBehavior {
					_ = a.failIn("specification")
					return a
				})
				f.requireLoggedOnce(a, `singleton="\"Zoë\""`)
			})
			if callback == "specification" {
				continue
			}
			t.Run("entity/"+failure+"/"+callback, func(t *testing.T) {
				t.Parallel()
				a := &faulty{callback: callback, panics: failure == "panic"}
				f := start(t, 1, entity.Kind{Actor: a, Remember: true})
				_ = f.send(0, "Zoë", get) // the failure may precede the reply
				f.requireLoggedOnce(a, "kind=counters id=Zoë")
			})
		}
	}
}

func TestPanicDuringDrainIsLogged(t *testing.T) {
	t.Parallel()
	f := start(t, 1, entity.Kind{Actor: &counter{terminate: func(*gen.ServerProcess, string) { panic("in Terminate") }}})
	f.call(0, "alice", get)
	require.NoError(t, f.Store(0).Close())
	f.log.await(t, `id=alice err="panic: in Terminate" stack=`)
}

// introspective requires its own type from Behavior, as a custom behavior of ergo does.
type introspective struct{ gen.Server }

func (a *introspective) ProcessInit(p gen.Process, args ...etf.Term) (gen.ProcessState, error) {
	return p.Behavior().(*introspective).Server.ProcessInit(p, args...)
}

func (a *introspective) Init(p *gen.ServerProcess, args ...etf.Term) error {
	return p.Behavior().(*introspective).Server.Init(p, args...)
}

func TestSingletonGetsItsOwnBehavior(t *testing.T) {
	t.Parallel()
	f := startWith(t, 1, entity.Kind{}, paxoskvtest.Options{})
	f.singleton("solo", func() gen.ProcessBehavior { return new(introspective) })
	f.awaitSingleton("solo")
}
