package tree

import (
	"fmt"
	"slices"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/ergofix"
	"github.com/paxoskv/paxoskv/internal/server"
	"github.com/paxoskv/paxoskv/internal/store"
)

// supervisor is a gen.Supervisor that first checks that its names are free. If a name is
// taken, ergo's own panics in a goroutine, and whoever started it waits for ever.
type supervisor struct {
	gen.Supervisor
	description string
	spec        gen.SupervisorSpec
	// refused is why it cannot start.
	startErr error
	// began is called before the children start, and returns what to call with the reason of the end.
	// That returns whether the node goes on without the supervisor. It may be nil.
	onStart func(*store.Store) (onExit func(reason string) bool)
}

// Init returns the specification, with a copy of the children. ergo keeps their states
// there, so a restarted supervisor would believe that they are still running, and start
// none.
func (s *supervisor) Init(...etf.Term) (gen.SupervisorSpec, error) {
	spec := s.spec
	spec.Children = slices.Clone(spec.Children)
	return spec, nil
}

// failed is the state of a supervisor that must not start.
type failed struct{ reason string }

// ProcessInit refuses to start what is already running. It returns the error to a caller.
// Under a supervisor, which would hang after an error, it logs the error and ends.
func (s *supervisor) ProcessInit(p gen.Process, args ...etf.Term) (gen.ProcessState, error) {
	if s.startErr != nil {
		return s.refuse(p, s.startErr, s.startErr.Error())
	}
	for _, c := range s.spec.Children {
		// The children of the supervisor before this one may keep their names for a
		// while.
		old := ergofix.AwaitName(p, c.Name)
		if old == nil {
			continue
		}
		return s.refuse(p, fmt.Errorf("%s on node %s: %w as %s", s.description, p.NodeName(), store.ErrAlreadyStarted, old.Self()), "already_started")
	}
	return s.Supervisor.ProcessInit(p, args...)
}

func (s *supervisor) refuse(p gen.Process, err error, reason string) (gen.ProcessState, error) {
	if p.Parent() == nil {
		return gen.ProcessState{}, err
	}
	if h, storeErr := server.StoreOf(p); storeErr == nil {
		h.Logger().Error(err.Error())
	}
	return gen.ProcessState{Process: p, State: failed{reason}}, nil
}

// begin calls began for a process of this supervisor.
func (s *supervisor) notifyStart(p gen.Process) (onExit func(reason string) bool) {
	if s.onStart != nil {
		if h, err := server.StoreOf(p); err == nil {
			return s.onStart(h)
		}
	}
	return func(string) bool { return false }
}

// ProcessLoop runs the supervisor, or ends at once.
func (s *supervisor) ProcessLoop(ps gen.ProcessState, started chan<- bool) (reason string) {
	if f, ok := ps.State.(failed); ok {
		ergofix.LinkAbove(ps)
		started <- true
		return f.reason
	}
	unsupervised, onExit := !supervised(ps), s.notifyStart(ps)
	defer func() {
		if !onExit(reason) && unsupervised {
			s.failStore(ps)
		}
	}()
	defer ergofix.Ending(ps)
	return s.Supervisor.ProcessLoop(ps, started)
}

// supervised says whether a supervisor above would restart p. An application would not.
func supervised(p gen.Process) bool {
	if p.Parent() == nil {
		return false
	}
	_, yes := p.Parent().Behavior().(gen.SupervisorBehavior)
	return yes
}

// ended ends the store when a part of it has ended that nobody restarts.
func (s *supervisor) failStore(p gen.Process) {
	if h, err := server.StoreOf(p); err == nil {
		h.Fail(fmt.Errorf("the supervisor of the %s has ended: it was stopped, or its actors ended more than ten times in ten seconds", s.description))
	}
}
