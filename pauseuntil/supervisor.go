package pauseuntil

import (
	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
)

// Supervisor replaces gen.Supervisor in a supervisor that has a Child: embed it. It exits as soon
// as the Child fails. If any other child fails to start, it exits with reason panic, where
// gen.Supervisor would hang its spawner forever. After a restart it waits until its previous named
// children have exited. It also answers sys:get_state and supervisor:which_children from Erlang
// nodes.
type Supervisor struct{ gen.Supervisor }

// ProcessInit initializes the supervisor and waits until its children's names are free.
func (s *Supervisor) ProcessInit(p gen.Process, args ...etf.Term) (gen.ProcessState, error) {
	ps, err := s.Supervisor.ProcessInit(p, args...)
	if err != nil {
		return ps, err
	}
	for _, c := range ps.State.(*gen.SupervisorSpec).Children {
		ergoext.AwaitName(p, c.Name) // ProcessLoop handles a name that is still in use
	}
	return ps, nil
}

// stopsAtOnce is a marker method by which stopSupervisor recognizes this type.
func (s *Supervisor) stopsAtOnce() {}

// failedKey is the key in the supervisor's environment under which a failed Child stores its error.
const failedKey = gen.EnvKey("pauseuntil:failed")

// ProcessLoop runs the supervisor.
//
// If a child fails to start, gen.Supervisor panics before it signals started, and its spawner would
// wait forever. ProcessLoop therefore forwards that signal, and sends it itself after a panic.
func (s *Supervisor) ProcessLoop(ps gen.ProcessState, started chan<- bool) (reason string) {
	defer serveMailbox(ps)()
	up := make(chan bool, 1)
	go func() { started <- <-up }()
	defer func() {
		ergoext.LinkAbove(ps)
		select {
		case up <- true:
		default: // the supervisor has already signaled
		}
		if err, ok := ps.Env(failedKey).(error); ok {
			recover() // the panic that the Child caused
			reason = err.Error()
		}
	}()
	return s.Supervisor.ProcessLoop(gen.ProcessState{Process: withoutMailbox{ps.Process}, State: ps.State}, up)
}

// withoutMailbox hides a process's mailbox from gen.Supervisor, which discards all messages.
type withoutMailbox struct{ gen.Process }

func (p withoutMailbox) ProcessChannels() gen.ProcessChannels {
	channels := p.Process.ProcessChannels()
	channels.Mailbox = nil
	return channels
}

// serveMailbox answers the requests of OTP's modules sys and supervisor in a goroutine. The
// supervisor calls stop as it exits.
func serveMailbox(p gen.ProcessState) (stop func()) {
	strategy, mailbox, done := p.State.(*gen.SupervisorSpec).Strategy, p.ProcessChannels().Mailbox, make(chan struct{})
	children := func() (running []gen.Process) {
		pids, _ := p.Children() // none if the supervisor is exiting, or blocked by a pause
		for _, pid := range pids {
			if child := p.ProcessByPid(pid); child != nil {
				running = append(running, child)
			}
		}
		return running
	}
	go func() {
		defer close(done)
		for {
			select {
			case m := <-mailbox:
				if reason := ergoext.ServeSupervisor(p, strategy, children, m.Message); reason != "" {
					_ = p.Exit(reason) // fails if it is already exiting
				}
			case <-p.Context().Done():
				return
			}
		}
	}()
	return func() {
		p.Kill()
		<-done
	}
}

// stopSupervisor makes the supervisor of p exit because of err. The package comment describes how
// this differs by type of supervisor.
func stopSupervisor(p gen.Process, err error) error {
	parent := p.Parent()
	if parent == nil {
		return err
	}
	switch parent.Behavior().(type) {
	case interface{ stopsAtOnce() }:
		parent.SetEnv(failedKey, err)
	case gen.SupervisorBehavior:
		// Send the exit signal first, so that it arrives before the exits of the children.
		// Otherwise the supervisor would restart them.
		ergoext.LinkAbove(parent)
		_ = parent.Exit(err.Error())
		parent.Kill()
		return nil
	}
	// Ergo cleans up this process after a panic. After a returned error, its name would stay
	// registered.
	panic(err.Error())
}
