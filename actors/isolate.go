package actors

import (
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Isolate returns a supervisor that restarts its only child after each exit and each failed start.
// It has a backoff instead of a restart intensity, so no failure of the child reaches its parent.
func Isolate(child gen.SupervisorChildSpec) gen.SupervisorBehavior { return &isolator{child: child} }

type isolator struct {
	gen.Supervisor
	child gen.SupervisorChildSpec
}

// Init returns the specification.
func (s *isolator) Init(...etf.Term) (gen.SupervisorSpec, error) {
	return gen.SupervisorSpec{Strategy: strategy, Children: []gen.SupervisorChildSpec{s.child}}, nil
}

// ProcessInit never fails.
func (s *isolator) ProcessInit(p gen.Process, _ ...etf.Term) (gen.ProcessState, error) {
	p.SetTrapExit(true)
	return gen.ProcessState{Process: p}, nil
}

// ProcessLoop signals its start after the first attempt, so that the parent's order holds.
func (s *isolator) ProcessLoop(ps gen.ProcessState, started chan<- bool) (reason string) {
	defer ergoext.Ending(ps)
	ergoext.LinkAbove(ps)
	r := &isolation{p: ps.Process, spec: s.child}
	r.start()
	started <- true
	for reason == "" {
		reason = r.handleNext()
	}
	for _, child := range r.children() {
		ergoext.While(child, func() { _ = child.Exit(reason) }) // after a failure, Ending kills it
	}
	return reason
}

// isolation is the state of a running isolator.
type isolation struct {
	p    gen.Process
	spec gen.SupervisorChildSpec
	// child is nil during a backoff, at whose end restart receives.
	child     *guarded
	restart   <-chan time.Time
	startedAt time.Time
	delay     time.Duration
}

// handleNext waits for one event, and returns the isolator's exit reason, or "" to continue.
func (r *isolation) handleNext() (reason string) {
	from := r.p.ProcessChannels()
	var exited <-chan struct{}
	if r.child != nil {
		exited = r.child.exited
	}
	select {
	case x := <-from.GracefulExit:
		if x.From == r.p.Self() {
			return x.Reason
		}
	case <-r.p.Context().Done():
		return killReason(r.p)
	case <-exited:
		r.backOff(r.child.reason, r.child.stack)
	case <-r.restart:
		r.start()
	case d := <-from.Direct:
		serveDirect(r.p, r.children(), d)
	case m := <-from.Mailbox:
		return ergoext.ServeSupervisor(r.p, strategy, r.children, m.Message)
	}
	return ""
}

func (r *isolation) children() []gen.Process {
	if r.child == nil {
		return nil
	}
	return []gen.Process{r.child.process}
}

func (r *isolation) start() {
	r.startedAt = time.Now()
	ergoext.AwaitName(r.p, r.spec.Name) // the spawn reports a name that is still in use
	child, err := spawnGuarded(r.p, r.spec)
	r.child = child
	if err != nil {
		r.backOff(err.Error(), "")
	}
}

func (r *isolation) backOff(reason, stack string) {
	r.delay = lifecycle.NextDelay(r.delay, lifecycle.Crashed, time.Since(r.startedAt))
	r.child, r.restart = nil, time.After(r.delay/2+rand.N(r.delay))
	var store *bucket.Store
	if n, ok := r.p.Env(node.EnvKeyNode).(node.Node); ok {
		store = bucket.OfNode(n)
	}
	if !r.p.IsAlive() || store != nil && store.Driver.IsStopped() && store.Driver.OwnsNode() {
		return // the supervisor or the node is stopping, which explains the exit
	}
	log := slog.Default()
	if store != nil {
		log = store.Driver.Logger()
	}
	if stack != "" {
		log = log.With("stack", stack)
	}
	log.Error("an isolated child has exited, and restarts after a backoff", "child", describeChild(r.spec), "reason", reason)
}
