package pauseuntil

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"
)

// Errors of a pause, for errors.Is. The reported error also wraps the one that the function
// returned.
var (
	// ErrDeadline: the function had not returned nil by the deadline.
	ErrDeadline = errors.New("the deadline has passed")
	// ErrPanic: the function panicked. The error text has the panic value and the stack.
	ErrPanic = errors.New("panic")
	// ErrEnded: the supervisor exited or the node stopped during the pause.
	ErrEnded = errors.New("the supervisor exited")
)

// cancelGrace is how long to wait for the function after its context is canceled, so that its own
// error can be reported. After that the function is abandoned.
const cancelGrace = time.Second

// callWithTimeout calls f in a new goroutine and waits for it, for at most timeout plus
// cancelGrace.
func callWithTimeout(ctx context.Context, timeout time.Duration, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- recovering(ctx, f) }()
	select {
	case err := <-done:
		return explain(ctx, timeout, err)
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return explain(ctx, timeout, err)
	case <-time.After(cancelGrace):
		return explain(ctx, timeout, errors.New("the function did not return after its context was canceled"))
	}
}

// explain wraps the function's error in ErrDeadline or ErrEnded if its context had expired or was
// canceled.
func explain(ctx context.Context, timeout time.Duration, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return fmt.Errorf("%w (%v): %w", ErrDeadline, timeout, err)
	case ctx.Err() != nil:
		return fmt.Errorf("%w: %w", ErrEnded, err)
	}
	return err
}

// recovering calls f and turns a panic into an ErrPanic.
func recovering(ctx context.Context, f func(context.Context) error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: %v\n%s", ErrPanic, r, debug.Stack())
		}
	}()
	return f(ctx)
}

// failure is an error that names the failed child and its supervisor.
type failure struct {
	child, supervisor string
	err               error
}

func (f *failure) Error() string {
	return fmt.Sprintf("pauseuntil: child %q of supervisor %q: %v", f.child, f.supervisor, f.err)
}

func (f *failure) Unwrap() error { return f.err }
