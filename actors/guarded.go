package actors

import (
	"cmp"
	"fmt"
	"runtime/debug"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
)

// guarded wraps the behavior of a user's process, so that every failure is an exit. ergo never
// removes a process whose Init has returned an error, and blocks the spawner forever if a
// supervisor cannot start a child.
type guarded struct {
	inner   gen.ProcessBehavior
	process gen.Process
	// started receives the signal of the inner loop.
	started chan bool
	// exited is closed when that loop has returned, or is omitted. reason is set before that, and
	// stack too after a panic.
	exited        chan struct{}
	reason, stack string
}

// guardedSupervisor is a guarded supervisor, which other processes still recognize as one.
type guardedSupervisor struct{ *guarded }

// Init returns the specification.
func (g guardedSupervisor) Init(args ...etf.Term) (gen.SupervisorSpec, error) {
	return g.inner.(gen.SupervisorBehavior).Init(args...)
}

// spawnGuarded starts a child of parent, and returns when it has started or exited.
func spawnGuarded(parent gen.Process, c gen.SupervisorChildSpec) (*guarded, error) {
	g := &guarded{inner: c.Child, started: make(chan bool, 1), exited: make(chan struct{})}
	var behavior gen.ProcessBehavior = g
	if _, supervises := c.Child.(gen.SupervisorBehavior); supervises {
		behavior = guardedSupervisor{g}
	}
	if _, err := parent.Spawn(c.Name, optionsBelow(parent, c.Options), behavior, c.Args...); err != nil {
		return nil, err
	}
	select {
	case <-g.started:
	case <-g.exited:
	}
	return g, nil
}

// ProcessInit always succeeds. After a failure, the process exits as soon as it has started.
func (g *guarded) ProcessInit(p gen.Process, args ...etf.Term) (gen.ProcessState, error) {
	defer g.notePanic()
	g.process = p
	state, err := g.inner.ProcessInit(&unguarded{p, g.inner}, args...)
	if err != nil {
		g.reason = fmt.Sprint("cannot start: ", err)
	}
	return state, nil
}

// ProcessLoop runs the inner loop, unless ProcessInit has failed.
func (g *guarded) ProcessLoop(state gen.ProcessState, started chan<- bool) (reason string) {
	defer func() {
		ergoext.Ending(g.process)
		reason = g.reason
		close(g.exited)
	}()
	defer g.notePanic()
	started <- true
	if g.reason == "" {
		g.reason = g.inner.ProcessLoop(state, g.started)
	}
	return g.reason
}

// notePanic is deferred.
func (g *guarded) notePanic() {
	if r := recover(); r != nil {
		g.reason, g.stack = fmt.Sprint("panic: ", r), string(debug.Stack())
	}
}

// unguarded is a guarded process as its own callbacks get it.
type unguarded struct {
	gen.Process
	behavior gen.ProcessBehavior
}

// Behavior returns the user's behavior, in which ergo looks up the callbacks.
func (p *unguarded) Behavior() gen.ProcessBehavior {
	if p.Process.Behavior() == nil {
		return nil
	}
	if callbacks, ok := p.behavior.(gen.ServerBehavior); ok && ergoext.IsCalledByServerInit() {
		return ergoext.StopOnce(callbacks)
	}
	return p.behavior
}

// Spawn starts a child, which can start again if its Init fails.
func (p *unguarded) Spawn(name string, o gen.ProcessOptions, b gen.ProcessBehavior, args ...etf.Term) (gen.Process, error) {
	child, err := p.Process.Spawn(name, o, b, args...)
	ergoext.FreeNameAfter(err, p.Process, name)
	return child, err
}

// describeChild returns the name of a child, or else its type.
func describeChild(c gen.SupervisorChildSpec) string {
	return cmp.Or(c.Name, fmt.Sprintf("%T", c.Child))
}
