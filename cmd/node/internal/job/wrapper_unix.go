//go:build unix

package job

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// The keeper sends the wrapper one number per line: the process group of the job when it starts,
// and then one of these.
const (
	// jobGone means that all processes of the job have exited.
	jobGone = 0
	// jobInterrupted means that the job has exited after a Ctrl-C that the wrapper did not receive.
	jobInterrupted = -1
)

// ignored has the signals that this program inherited as ignored, as under nohup. The Go runtime
// reveals that only for these two, and only until they are handled.
var ignored = map[os.Signal]bool{unix.SIGHUP: signal.Ignored(unix.SIGHUP), unix.SIGINT: signal.Ignored(unix.SIGINT)}

// notifyForwarded returns a channel of the signals to forward to the job. An ignored signal stays
// ignored, also in the job.
func notifyForwarded() chan os.Signal {
	signals := make(chan os.Signal, 16)
	for _, s := range []os.Signal{unix.SIGHUP, unix.SIGINT, unix.SIGQUIT, unix.SIGTERM, unix.SIGUSR1, unix.SIGUSR2, unix.SIGALRM, unix.SIGWINCH, unix.SIGCONT} {
		if ignored[s] {
			signal.Ignore(s)
		} else {
			signal.Notify(signals, s)
		}
	}
	return signals
}

// exitStatus returns the status of a process as a shell reports it.
func exitStatus(w syscall.WaitStatus) int {
	if w.Signaled() {
		return StatusSignal + int(w.Signal())
	}
	return w.ExitStatus()
}

// Delegate runs this program again as the keeper, and returns its exit status. In the keeper it
// returns false at once. ctx reports the signals that arrived before the call.
func Delegate(ctx context.Context) (delegated bool, status int, err error) {
	if IsChild() {
		return false, 0, nil
	}
	signals := notifyForwarded()
	if ctx.Err() != nil && len(signals) == 0 {
		return true, 0, ctx.Err()
	}
	keeper, socket, err := startKeeper()
	if err != nil {
		return true, 0, fmt.Errorf("cannot start the process that holds the lock: %w", err)
	}
	defer socket.Close()
	messages := make(chan int)
	go func() {
		defer close(messages)
		for {
			var m int
			if _, err := fmt.Fscanln(socket, &m); err != nil {
				return
			}
			messages <- m
		}
	}()
	last, sawInterrupt := jobGone, false
	for {
		select {
		case s := <-signals:
			sawInterrupt = sawInterrupt || s == unix.SIGINT
			_ = keeper.Signal(s) // it may have exited
		case m, open := <-messages:
			if !open {
				status, err = finish(keeper, last, sawInterrupt)
				return true, status, err
			}
			last = m
			signal.Notify(signals, unix.SIGTSTP) // until now Ctrl-Z suspended the keeper directly
		}
	}
}

// startKeeper starts the keeper. The socket is inherited under its own number, because
// exec.Cmd.ExtraFiles would replace a descriptor 3 that the user passes to the job.
func startKeeper() (*os.Process, *os.File, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, nil, err
	}
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err != nil {
		return nil, nil, err
	}
	defer unix.Close(fds[1])
	unix.CloseOnExec(fds[0])
	socket := os.NewFile(uintptr(fds[0]), "keeper")
	c := command([]string{self}, []string{fmt.Sprintf("%s=%d", keeperEnv, fds[1])})
	c.Args = os.Args
	if err := c.Start(); err != nil {
		socket.Close()
		return nil, nil, err
	}
	return c.Process, socket, nil
}

// finish returns the status of a keeper that has closed its socket. last is its last message.
func finish(keeper *os.Process, last int, sawInterrupt bool) (status int, err error) {
	if last > 0 { // the lock is free already, so there is no time for SIGTERM
		_ = unix.Kill(-last, unix.SIGKILL)
		signal.Ignore(unix.SIGTTOU)
		openTerminal().pass(last, unix.Getpgrp())
	}
	state, err := keeper.Wait()
	if err != nil {
		return 0, err
	} else if last > 0 {
		return 0, fmt.Errorf("the lock was lost, and the command was killed: the process that held the lock has exited (%v)", state)
	}
	status = exitStatus(state.Sys().(syscall.WaitStatus))
	if status == StatusSignal+int(unix.SIGINT) && openTerminal().present() && hasJobControl(unix.Getpgrp()) {
		switch {
		case last == jobInterrupted:
			dieOfInterrupt(-unix.Getpgrp())
		case sawInterrupt:
			dieOfInterrupt(os.Getpid())
		}
	}
	return status, nil
}

// dieOfInterrupt sends SIGINT to this process or its group. After Ctrl-C a shell aborts a loop or a
// script only if the command died of the signal; an exit status of 130 is not enough.
func dieOfInterrupt(target int) {
	signal.Reset(unix.SIGINT)
	if unix.Kill(target, unix.SIGINT) == nil {
		time.Sleep(time.Second) // another thread may receive the signal
	}
}
