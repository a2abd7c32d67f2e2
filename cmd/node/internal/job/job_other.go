//go:build !unix

package job

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// Delegate does nothing here: this process is the keeper.
func Delegate(context.Context) (delegated bool, status int, err error) { return false, 0, nil }

// Keeper runs a job.
type Keeper struct{}

// NewKeeper returns the keeper, and a context that is canceled when a signal interrupts the wait
// for the lock.
func NewKeeper(ctx context.Context) (*Keeper, context.Context, error) { return &Keeper{}, ctx, nil }

// WrapperPID returns the ID of the process that the user started.
func (*Keeper) WrapperPID() int { return os.Getpid() }

// Interrupted returns the exit status after the context of NewKeeper was canceled.
func (*Keeper) Interrupted() int { return StatusSignal + int(syscall.SIGINT) }

// Run runs the command until it exits. This system cannot send SIGTERM, so Spec.Stop kills the
// command at once.
func (*Keeper) Run(spec Spec) (r Result, err error) {
	signal.Notify(make(chan os.Signal, 1), os.Interrupt, syscall.SIGTERM) // the console sends these to the command too
	c := command(spec.Command, spec.Env)
	if err := c.Start(); err != nil {
		return notStarted(err)
	}
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		_ = c.Wait() // the status is in ProcessState
	}()
	select {
	case <-exited:
	case <-spec.Stop:
		r.Stopped = true
		_ = c.Process.Kill() // it may have exited
		<-exited
	}
	r.Status = c.ProcessState.ExitCode()
	return r, nil
}
