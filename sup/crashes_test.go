package sup_test

import (
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// bug is a fault of the application that lasts until a test corrects it.
type bug struct {
	place       string
	isCorrected atomic.Bool
	hits        atomic.Int64
	// isHealthy is set once an actor has handled a message after the correction.
	isHealthy atomic.Bool
}

func (b *bug) isAt(place string) bool {
	if place != b.place || b.isCorrected.Load() {
		return false
	}
	b.hits.Add(1)
	return true
}

func (b *bug) panicAt(place string) {
	if b.isAt(place) {
		panic("bad value in " + place)
	}
}

// recur waits for three occurrences of the bug, corrects it, and waits for the recovery.
func (b *bug) recur(t *testing.T) {
	t.Helper()
	expect.Eventually(t, "the bug recurs", func() bool { return b.hits.Load() >= 3 })
	b.isCorrected.Store(true)
	expect.Eventually(t, "the actor recovers", b.isHealthy.Load)
}

// fieldError panics in Error if it is a nil pointer.
type fieldError struct{ text string }

func (e *fieldError) Error() string { return e.text }

// buggy is an actor that watches the key "k", which exists, so it gets an event after each start.
type buggy struct {
	gen.Server
	bug *bug
	// handlesOne makes it ignore all messages but the first. Directly below a gen.Supervisor, ergo
	// may block a process forever after three failed callbacks.
	handlesOne bool
}

func (a *buggy) Init(p *gen.ServerProcess, _ ...etf.Term) error {
	a.bug.panicAt("Init")
	switch {
	case a.bug.isAt("the result of Init"):
		return &fieldError{"bad value"}
	case a.bug.isAt("the method Error"):
		return (*fieldError)(nil)
	}
	paxoskv.Servers{}.Watch("k").Send(p, nil)
	return nil
}

func (a *buggy) HandleInfo(p *gen.ServerProcess, _ etf.Term) gen.ServerStatus {
	if a.handlesOne && p.State != nil {
		return gen.ServerStatusOK
	}
	p.State = true
	a.bug.panicAt("HandleInfo")
	if a.bug.place == "Terminate" && !a.bug.isCorrected.Load() {
		return gen.ServerStatusStop
	}
	a.bug.isHealthy.Store(a.bug.isCorrected.Load())
	return gen.ServerStatusOK
}

func (a *buggy) Terminate(*gen.ServerProcess, string) { a.bug.panicAt("Terminate") }

var placesInActor = []string{"Init", "the result of Init", "the method Error", "HandleInfo", "Terminate"}

// intolerant returns a supervisor that exits at the first exit of a child.
func intolerant(children ...gen.SupervisorChildSpec) *tree {
	strategy := permanent
	strategy.Intensity = 1
	return &tree{strategy: strategy, children: func() []gen.SupervisorChildSpec { return append([]gen.SupervisorChildSpec{}, children...) }}
}

// besideStore starts the store and some children under one intolerant supervisor. Its result
// requires that none of them has exited.
func besideStore(t *testing.T, children ...gen.SupervisorChildSpec) (n node.Node, requireIntact func()) {
	n = apptest.Node(t)
	cluster := sup.Cluster(sup.Options{Size: 1, InMemory: true, Logger: slog.New(slog.DiscardHandler)})
	top := spawn(t, n, "", intolerant(append([]gen.SupervisorChildSpec{child(cluster), child(sup.Bucket(""))}, children...)...))
	kv := apptest.Handle(t, n)
	put(t, kv, "k", 1)
	return n, func() {
		t.Helper()
		require.True(t, top.IsAlive())
		put(t, kv, "correction", 1)
	}
}

func awaitFailing(t *testing.T, kv *paxoskv.Store, cause string) (s status.FailingSingleton) {
	t.Helper()
	expect.Eventually(t, "the report has the singleton", func() (bool, any) {
		failing := report.Current(storetest.Internals(kv)).FailingSingletons
		if len(failing) == 1 {
			s = failing[0]
		}
		return strings.Contains(s.Last.Error, cause), failing
	})
	return s
}

func TestSingletonCrashStaysWithItsKeeper(t *testing.T) {
	for _, place := range append([]string{"the child function"}, placesInActor...) {
		t.Run(place, func(t *testing.T) {
			t.Parallel()
			b := &bug{place: place}
			_, requireIntact := besideStore(t, sup.Singleton("solo", func(uint64) gen.SupervisorChildSpec {
				b.panicAt("the child function")
				return gen.SupervisorChildSpec{Name: "solo", Child: &buggy{bug: b}}
			}))
			b.recur(t)
			requireIntact()
		})
	}
}

func TestSingletonWaitsForKeyThatIsNeverFree(t *testing.T) {
	t.Parallel()
	kv, s := apptest.Cluster(t, 1).Store(0), newStage(nil)
	key := etf.Tuple{etf.Atom("paxos_kv_singleton"), "solo"}
	_, err := kv.Put(apptest.Context(t), key, 1)
	require.NoError(t, err)
	top := spawn(t, storetest.Internals(kv).Node(), "", intolerant(s.child()))
	require.False(t, awaitFailing(t, kv, "cannot lock its key").HasCrashed)
	require.True(t, top.IsAlive())
}

func TestFailingSingletonIsReportedUntilItIsRemoved(t *testing.T) {
	t.Parallel()
	c, b := apptest.Cluster(t, 3), &bug{place: "HandleInfo"}
	put(t, c.Store(0), "k", 1)
	top := spawn(t, c.Node(1), "", intolerant(sup.Singleton(etf.Atom("solo"), func(uint64) gen.SupervisorChildSpec {
		return child(&buggy{bug: b})
	})))
	s := awaitFailing(t, c.Store(0), "panic: bad value in HandleInfo")
	require.Equal(t, []any{"solo", true, c.Node(1).Name()}, []any{s.Name, s.HasCrashed, s.Last.Node})

	require.NoError(t, top.Exit("shutdown"))
	expect.Eventually(t, "the failures are erased", func() bool {
		return len(report.Current(storetest.Internals(c.Store(0))).FailingSingletons) == 0
	})
}

func TestIsolatedCrashStopsNoSibling(t *testing.T) {
	for shape, wrap := range map[string]func(gen.SupervisorChildSpec) gen.SupervisorChildSpec{
		"actor":      func(actor gen.SupervisorChildSpec) gen.SupervisorChildSpec { return actor },
		"supervisor": func(actor gen.SupervisorChildSpec) gen.SupervisorChildSpec { return child(intolerant(actor)) },
	} {
		for _, place := range placesInActor {
			t.Run(shape+"/"+place, func(t *testing.T) {
				t.Parallel()
				b := &bug{place: place}
				_, requireIntact := besideStore(t, sup.Isolate(wrap(gen.SupervisorChildSpec{Name: "watcher", Child: &buggy{bug: b, handlesOne: shape == "supervisor"}})))
				b.recur(t)
				requireIntact()
			})
		}
	}
}

func TestIsolatedHostOutlastsItsCrashes(t *testing.T) {
	t.Parallel()
	kind, echo := echoing()
	n, requireIntact := besideStore(t, sup.Isolate(child(intolerant(kind.Host()))))
	for range 3 {
		apptest.KillAndAwaitRestart(t, n, kind.Name)
	}
	expect.Eventually(t, "the host serves", func() (bool, any) {
		_, err := echo(apptest.Context(t), n, "a", 1)
		return err == nil, err
	})
	requireIntact()
}

func TestIsolatedChildStopsWithItsParent(t *testing.T) {
	t.Parallel()
	reasons := make(chan string, 1)
	n := apptest.Node(t)
	isolated := spawn(t, n, "", sup.Isolate(gen.SupervisorChildSpec{Name: "worker", Child: &terminating{reasons: reasons}}).Child)
	require.NotNil(t, n.ProcessByName("worker"), "the start waits for the child")
	require.NoError(t, isolated.Exit("shutdown"))
	require.Contains(t, []string{"shutdown", "kill"}, expect.Receive(t, "Terminate", reasons)) // ergo selects either
	apptest.WaitExit(t, n, isolated.Self())
}

// terminating is an actor that reports its exit reason.
type terminating struct {
	gen.Server
	reasons chan<- string
}

func (a *terminating) Terminate(_ *gen.ServerProcess, reason string) { a.reasons <- reason }
