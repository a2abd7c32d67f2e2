package hosting

import (
	"github.com/ergo-services/ergo/gen"
)

// An ergo process takes about 25 KB, and the handlers of a Type need none. So they run in a worker:
// a goroutine that serves the instance only while it has requests. The instance gets a process when
// one is first needed. That typedServer then runs the handlers.

// work is the worker. It counts as a wakeup, so isWoken is set while it runs.
func (t *typedInstance) work() {
	growStack(0)
	for {
		var status gen.ServerStatus
		if a, _, exit := t.next(); exit {
			status = errShutdown
		} else if a != nil {
			status = t.handleOrCrash(a)
		}
		if !continues(status) {
			_ = t.Flush(t.ctx) // the callers get its error
			t.awaitConfirmed()
		}
		if !t.keepsWorking(status) {
			return
		}
	}
}

// handleOrCrash ends only the instance after a panic outside the handler, as a process would. The
// methods of a handler's error can cause one.
func (t *typedInstance) handleOrCrash(a *attempt) (status gen.ServerStatus) {
	defer func() {
		if r := recover(); r != nil {
			_ = t.logPanic(failedMessage, r)
			status = errPanic
		}
	}()
	return t.handle(a)
}

// keepsWorking follows a request of the worker, and reports whether it has another.
func (t *typedInstance) keepsWorking(status gen.ServerStatus) bool {
	t.host.mu.Lock()
	defer t.host.unlock()
	if continues(status) {
		t.endRequest()
	}
	switch {
	case t.process != nil:
		t.server.handoff <- status
	case !continues(status):
		t.onExit(exitReason(status))
	case !t.over && t.hasWork():
		t.verifyAhead()
		return true
	}
	t.isWoken = false
	t.wake()
	return false
}

// exitReason returns the reason with which a gen.Server exits after a status.
func exitReason(status gen.ServerStatus) string {
	if status == gen.ServerStatusStop {
		return "normal"
	}
	return status.Error()
}
