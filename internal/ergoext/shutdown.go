package ergoext

import (
	"time"

	"github.com/ergo-services/ergo/gen"
)

// Shutdown sends a user's process an exit signal, and kills it if it is still running after timeout. It returns when
// the process's context is canceled, which may be before its Terminate has returned.
func Shutdown(p gen.Process, reason string, timeout time.Duration) {
	signal(p, func() { _ = p.Exit(reason) })
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-p.Context().Done():
	case <-timer.C:
		signal(p, p.Kill)
	}
}

// signal calls send unless p is exiting. A user's process does not call Ending, so ergo may still clear it meanwhile
// and then call a nil function. The process has exited in that case, so the panic is ignored.
func signal(p gen.Process, send func()) {
	defer func() { _ = recover() }()
	While(p, send)
}

// AwaitGone waits until p has exited, its name is free and its monitors are notified. ergo has no notification of that.
func AwaitGone(p gen.Process) {
	<-p.Context().Done()
	for backoff := MinBackoff; p.Behavior() != nil; backoff = min(2*backoff, MaxBackoff) {
		time.Sleep(backoff)
	}
}
