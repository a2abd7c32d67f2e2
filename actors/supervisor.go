package actors

import (
	"fmt"
	"slices"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/ergoext"
	"github.com/paxoskv/paxoskv/internal/status"
)

// supervisor is a gen.Supervisor that first checks that its children's names are free. If a name is taken, ergo's
// supervisor panics in a goroutine and its caller blocks forever.
type supervisor struct {
	gen.Supervisor
	description string
	spec        gen.SupervisorSpec
	// startErr, if set, is why the supervisor must not start.
	startErr error
	// onStart, if set, is called before the children start. It returns a hook that is called with the supervisor's
	// exit reason and reports whether the store may continue without the supervisor.
	onStart func(*bucket.Store) (onExit func(reason string) bool)
}

// Init returns the specification with a copy of the children. ergo stores their state in that slice, so a restarted
// supervisor would otherwise treat them as running and start none.
func (s *supervisor) Init(...etf.Term) (gen.SupervisorSpec, error) {
	spec := s.spec
	spec.Children = slices.Clone(spec.Children)
	return spec, nil
}

// failed is the state of a supervisor that must not start.
type failed struct{ reason string }

// ProcessInit rejects invalid options and children that are already running. Without a parent it returns the error. A
// parent supervisor would hang on an error, so under a parent it logs the error and exits in ProcessLoop.
func (s *supervisor) ProcessInit(p gen.Process, args ...etf.Term) (gen.ProcessState, error) {
	if s.startErr != nil {
		return s.refuse(p, s.startErr, s.startErr.Error())
	}
	for _, c := range s.spec.Children {
		// The previous supervisor's children may not have released their names yet.
		old := ergoext.AwaitName(p, c.Name)
		if old == nil {
			continue
		}
		return s.refuse(p, fmt.Errorf("%s on node %s: %w as %s", s.description, p.NodeName(), status.ErrAlreadyStarted, old.Self()), "already_started")
	}
	return s.Supervisor.ProcessInit(p, args...)
}

func (s *supervisor) refuse(p gen.Process, err error, reason string) (gen.ProcessState, error) {
	if p.Parent() == nil {
		return gen.ProcessState{}, err
	}
	if h, storeErr := bucket.OfProcess(p); storeErr == nil {
		h.Logger().Error(err.Error())
	}
	return gen.ProcessState{Process: p, State: failed{reason}}, nil
}

// notifyStart calls onStart, if set, and returns its exit hook.
func (s *supervisor) notifyStart(p gen.Process) (onExit func(reason string) bool) {
	if s.onStart != nil {
		if h, err := bucket.OfProcess(p); err == nil {
			return s.onStart(h)
		}
	}
	return func(string) bool { return false }
}

// ProcessLoop runs the supervisor, or exits at once if ProcessInit rejected the start.
func (s *supervisor) ProcessLoop(ps gen.ProcessState, started chan<- bool) (reason string) {
	if f, ok := ps.State.(failed); ok {
		ergoext.LinkAbove(ps)
		started <- true
		return f.reason
	}
	unsupervised, onExit := !supervised(ps), s.notifyStart(ps)
	defer func() {
		if !onExit(reason) && unsupervised {
			s.failStore(ps)
		}
	}()
	defer ergoext.Ending(ps)
	return s.Supervisor.ProcessLoop(ps, started)
}

// supervised reports whether p's parent is a supervisor, which would restart it. An application would not.
func supervised(p gen.Process) bool {
	if p.Parent() == nil {
		return false
	}
	_, yes := p.Parent().Behavior().(gen.SupervisorBehavior)
	return yes
}

// failStore stops the store after this supervisor has exited with no parent to restart it.
func (s *supervisor) failStore(p gen.Process) {
	if h, err := bucket.OfProcess(p); err == nil {
		h.Fail(fmt.Errorf("the supervisor of the %s exited: it was stopped, or its actors exited more than ten times in ten seconds", s.description))
	}
}
