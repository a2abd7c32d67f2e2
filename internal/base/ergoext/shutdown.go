package ergoext

import (
	"context"
	"time"

	"github.com/ergo-services/ergo/gen"
)

// Shutdown sends a user's process an exit signal, and kills what is left of its Tree after timeout.
// It may return before the Terminate of those processes has.
func Shutdown(p gen.Process, reason string, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	tree := &Tree{root: p}
	tree.Collect()
	signal(p, func() { _ = p.Exit(reason) })
	select {
	case <-p.Context().Done():
		tree.stopSupervisors()
		tree.await(ctx)
	case <-ctx.Done():
		tree.Collect()
		signal(p, p.Kill)
	}
	tree.KillDescendants()
}

// signal calls send unless p is exiting. A user's process does not call Ending, so ergo may still
// clear it meanwhile and then call a nil function. The process has exited in that case, so the
// panic is ignored.
func signal(p gen.Process, send func()) {
	defer func() { _ = recover() }()
	While(p, send)
}

// isGone reports whether ergo has cleared p, which it does after Terminate has returned.
func isGone(p gen.Process) bool { return p.Behavior() == nil }

// AwaitGone waits until p has exited, its name is free and its monitors are notified. ergo has no
// notification of that.
func AwaitGone(p gen.Process) {
	<-p.Context().Done()
	for backoff := MinBackoff; !isGone(p); backoff = min(2*backoff, MaxBackoff) {
		time.Sleep(backoff)
	}
}
