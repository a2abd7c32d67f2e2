package hosting

import (
	"errors"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/term"
)

// errShutdown is the status with which a stopped instance exits.
var errShutdown = errors.New("shutdown")

// server runs the callbacks of an entity's actor, and passes it a request for each wakeup.
type server struct {
	gen.Server
	actor    gen.ServerBehavior
	instance *Instance
	// exiting is set during a callback, and stays set if it ends the process.
	exiting bool
}

func (s *server) Init(p *gen.ServerProcess, args ...etf.Term) error {
	p.Process.(*selfView).behavior = s.actor // as gen.Stage and others expect
	return s.actor.Init(p, args...)
}

func (s *server) HandleCast(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	if w, ok := message.(wakeup); ok {
		growStack(0)
		return s.run(s.instance.onHandled, func() gen.ServerStatus { return s.handleWakeup(p, w) })
	}
	return s.runOther(func() gen.ServerStatus { return s.actor.HandleCast(p, message) })
}

// requestStackBytes is the stack that a request needs until its reply is written.
const requestStackBytes = 8 << 10

// growStack grows the stack in one step, while it has few frames. ergo runs each callback in a new
// goroutine, whose stack would otherwise be copied three times during a request. The index keeps
// the compiler from removing the array.
//
//go:noinline
func growStack(index int) byte {
	var frame [requestStackBytes]byte
	return frame[index]
}

// run calls a callback, and then next unless the process has to exit. ergo may pass on further
// messages before it acts on a stop or a panic; run drops them.
func (s *server) run(next func(), callback func() gen.ServerStatus) gen.ServerStatus {
	if s.exiting {
		return gen.ServerStatusIgnore
	}
	s.exiting = true // in case of a panic
	s.instance.isInCallback.Store(true)
	status := callback()
	s.instance.isInCallback.Store(false)
	if continues(status) {
		s.exiting = false
		next()
	}
	return status
}

// runOther is run for any message but a wakeup.
func (s *server) runOther(callback func() gen.ServerStatus) gen.ServerStatus {
	s.instance.enterCallback(messageMethod)
	return s.run(s.instance.onOtherHandled, callback)
}

// continues reports whether the process keeps running after a callback has returned a status.
func continues(status gen.ServerStatus) bool {
	return status == gen.ServerStatusOK || status == gen.ServerStatusIgnore
}

// handleWakeup passes the notices to the actor, and then one request.
func (s *server) handleWakeup(p *gen.ServerProcess, w wakeup) gen.ServerStatus {
	for _, notice := range s.instance.onWoken(w) {
		s.instance.enterCallback(messageMethod)
		if status := s.actor.HandleInfo(p, notice); !continues(status) {
			return status
		}
	}
	return s.handleNext(p)
}

// handleNext runs the actor's callback for the next request.
func (s *server) handleNext(p *gen.ServerProcess) gen.ServerStatus {
	a, from, exit := s.instance.next()
	switch {
	case exit:
		s.instance.logLostOwnMessages()
		return errShutdown
	case a == nil:
		return gen.ServerStatusOK
	case s.instance.typed != nil:
		return s.instance.typed.handle(a)
	case a.Op.isAlarm():
		return s.instance.handleAlarm(a, func() error { return s.actor.(AlarmHandler).HandleAlarm(p) })
	}
	message, err := term.Decode(a.Payload)
	if err != nil {
		s.instance.reject(a, err)
		return gen.ServerStatusOK
	}
	return s.handleRequest(p, a, from, message)
}

// handleRequest runs the callback of a call or a cast.
func (s *server) handleRequest(p *gen.ServerProcess, a *attempt, from gen.ServerFrom, message etf.Term) (status gen.ServerStatus) {
	in := s.instance
	in.startSpan(a)
	status = errPanic // unless the callback returns
	defer func() { in.observe(a, resultOf(isFailure(status))) }()
	if a.Op == Cast {
		in.withDeadline(func() { status = s.actor.HandleCast(p, message) })
		return status
	}
	reply, status := s.actor.HandleCall(p, from, message)
	if status == gen.ServerStatusOK || status == gen.ServerStatusStop && reply != nil {
		_ = p.SendReply(from, reply) // it fails only if the instance is fenced
	}
	return status
}

func (s *server) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, message etf.Term) (reply etf.Term, status gen.ServerStatus) {
	status = s.runOther(func() gen.ServerStatus {
		reply, status = s.actor.HandleCall(p, from, message)
		return status
	})
	return reply, status
}

func (s *server) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	return s.runOther(func() gen.ServerStatus { return s.actor.HandleInfo(p, message) })
}

func (s *server) HandleDirect(p *gen.ServerProcess, ref etf.Ref, message any) (any, gen.DirectStatus) {
	s.instance.enterCallback(messageMethod)
	s.instance.isInCallback.Store(true)
	defer s.instance.onOtherHandled()
	defer s.instance.isInCallback.Store(false)
	return s.actor.HandleDirect(p, ref, message)
}

func (s *server) Terminate(p *gen.ServerProcess, reason string) {
	s.instance.enterCallback(terminateMethod)
	s.actor.Terminate(p, reason)
}
