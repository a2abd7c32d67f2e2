package hosting

import (
	"errors"
	"fmt"
	"runtime/debug"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
)

// The failure of a callback is logged where it happens, because the stack is gone afterwards, and
// because the instance may be stopping or abandoned. hostedEntity.logEnd logs all other failures.

// The log messages of failures.
const (
	startFailedMessage = "instance failed to start on this node; backing off"
	failedMessage      = "instance failed on this node"
)

// errPanic is the status after a panic, which gives the process the same exit reason as in ergo.
var errPanic = errors.New("panic")

// logPanic logs a recovered value, and returns it as an error. The deferred function that has
// recovered it must be the caller, so that the stack includes the user's code.
func (in *Instance) logPanic(message string, value any) error {
	err := fmt.Errorf("panic: %v", value)
	in.panicText.Store(new(err.Error()))
	in.logFailure(message, "err", err, "stack", string(debug.Stack()))
	return err
}

// logError logs the error of a callback, unless it only passes on that of a load or a save.
func (in *Instance) logError(message string, err error) {
	if !errors.Is(err, in.record.Failure()) {
		in.logFailure(message, "err", err)
	}
}

func (in *Instance) logFailure(message string, attributes ...any) {
	in.isFailureLogged.Store(true)
	in.host.log().Error(message, append(in.entity.logID(), attributes...)...)
}

// loggingServer logs the failures of a gen.Server's handlers. ergo runs each in a goroutine of its
// own and recovers its panic there. Those of Init and Terminate reach behavior.
type loggingServer struct {
	gen.ServerBehavior
	instance *Instance
}

func (s loggingServer) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, message etf.Term) (_ etf.Term, status gen.ServerStatus) {
	defer s.finish(&status)
	return s.ServerBehavior.HandleCall(p, from, message)
}

func (s loggingServer) HandleCast(p *gen.ServerProcess, message etf.Term) (status gen.ServerStatus) {
	defer s.finish(&status)
	return s.ServerBehavior.HandleCast(p, message)
}

func (s loggingServer) HandleInfo(p *gen.ServerProcess, message etf.Term) (status gen.ServerStatus) {
	defer s.finish(&status)
	return s.ServerBehavior.HandleInfo(p, message)
}

// HandleDirect passes a panic on, because its status is a reply and cannot stop the process.
func (s loggingServer) HandleDirect(p *gen.ServerProcess, ref etf.Ref, message any) (any, gen.DirectStatus) {
	defer func() {
		if r := recover(); r != nil {
			_ = s.instance.logPanic(failedMessage, r)
			panic(r)
		}
	}()
	return s.ServerBehavior.HandleDirect(p, ref, message)
}

// Terminate corrects the reason. After a callback, gen.Server selects at random between an exit
// signal and the kill that follows it, and an instance may save only on a shutdown.
func (s loggingServer) Terminate(p *gen.ServerProcess, reason string) {
	if reason == "kill" && !p.TrapExit() {
		reason = ergoext.SignaledReason(p.ProcessChannels().GracefulExit, reason)
	}
	s.ServerBehavior.Terminate(p, reason)
}

// finish is deferred by a handler. It logs a failure, and converts a panic into a status.
func (s loggingServer) finish(status *gen.ServerStatus) {
	switch r := recover(); {
	case r != nil && !lib.CatchPanic(): // ergo's flag -ergo.norecover
		panic(r)
	case r != nil:
		_ = s.instance.logPanic(failedMessage, r)
		*status = errPanic
	case isFailure(*status):
		s.instance.logError(failedMessage, *status)
	}
}

// isFailure reports whether a status stops the process with an abnormal reason.
func isFailure(status gen.ServerStatus) bool {
	switch status {
	case gen.ServerStatusOK, gen.ServerStatusIgnore, gen.ServerStatusStop:
		return false
	}
	return status.Error() != "normal" && status.Error() != errShutdown.Error()
}
