package pauseuntil

import (
	"context"
	"log/slog"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
)

// Child returns the specification of a child that blocks its supervisor until f returns nil, for at
// most timeout. The child is registered under name, which may be empty. If timeout is zero or
// negative, f is called with an expired context.
func Child(name string, timeout time.Duration, f func(ctx context.Context) error, opts ...Option) gen.SupervisorChildSpec {
	c := &child{timeout: timeout, f: f, log: slog.Default, onError: func(error) {}}
	for _, o := range opts {
		o(c)
	}
	return gen.SupervisorChildSpec{Name: name, Child: c}
}

// Option configures a Child.
type Option func(*child)

// OnError sets a function that is called when f fails, before the supervisor exits. Its argument
// wraps the error that f returned, and ErrDeadline, ErrPanic or ErrEnded where one applies.
func OnError(failed func(error)) Option { return func(c *child) { c.onError = failed } }

// Log sets the logger for failures; the default is slog.Default().
func Log(l *slog.Logger) Option { return func(c *child) { c.log = func() *slog.Logger { return l } } }

// child is the ergo behaviour of the process. It keeps no state, so each restart calls f again.
type child struct {
	ergoext.Idle // the process loop, after f has returned
	timeout      time.Duration
	f            func(context.Context) error
	log          func() *slog.Logger
	onError      func(error)
}

// ProcessInit calls f. It runs in the supervisor's goroutine, and so blocks the supervisor.
func (c *child) ProcessInit(p gen.Process, _ ...etf.Term) (gen.ProcessState, error) {
	state := gen.ProcessState{Process: p}
	if p.Context().Err() != nil {
		return state, nil // the supervisor was killed, but still starts its remaining children
	}
	if err := callWithTimeout(p.Context(), c.timeout, c.f); err != nil {
		err = &failure{child: p.Name(), supervisor: nameOf(p.Parent()), err: err}
		c.log().Error(err.Error())
		c.notify(p, err)
		return state, stopSupervisor(p, err)
	}
	return state, nil
}

// notify calls onError. It logs a panic, which would block the spawner of a gen.Supervisor forever.
func (c *child) notify(p gen.Process, cause error) {
	err := recovering(p.Context(), func(context.Context) error {
		c.onError(cause)
		return nil
	})
	if err != nil {
		c.log().Error("pauseuntil: the OnError function failed", "child", p.Name(), "supervisor", nameOf(p.Parent()), "err", err)
	}
}

func nameOf(p gen.Process) string {
	switch {
	case p == nil:
		return ""
	case p.Name() != "":
		return p.Name()
	}
	return p.Self().String()
}
