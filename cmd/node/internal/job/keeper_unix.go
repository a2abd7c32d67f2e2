//go:build unix

package job

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/paxoskv/paxoskv/cmd/node/local"
)

// pollInterval is how often the keeper checks for processes that outlive the command. It must poll,
// because not all of them are its children.
const pollInterval = 100 * time.Millisecond

// Keeper runs and supervises the job, in the process that holds the lock.
type Keeper struct {
	socket                *os.File
	wrapper, wrapperGroup int
	wrapperGone           chan struct{}
	signals               chan os.Signal

	// starting is closed by Run. The goroutine that waits for an interruption then sets
	// interruption, and closes waited.
	starting, waited chan struct{}
	interruption     syscall.Signal

	terminal terminal
	// interactive is set if the job gets the terminal whenever the wrapper is in the foreground.
	// Otherwise the wrapper shares its group with a script or a pipeline, and the job gets the
	// terminal only when it first uses it.
	interactive bool
	// group is the process group of the job, and the ID of the command.
	group int
	// suspending is set after SIGTSTP was forwarded, and interrupting after SIGINT.
	suspending, interrupting bool
}

// NewKeeper returns the keeper, and a context that is canceled when a signal interrupts the wait
// for the lock. ctx reports the signals that arrived before the call.
func NewKeeper(ctx context.Context) (*Keeper, context.Context, error) {
	fd, err := strconv.Atoi(keeperSocket)
	if err != nil {
		return nil, nil, fmt.Errorf("%s is reserved for this program: unset it", keeperEnv)
	}
	unix.CloseOnExec(fd)
	k := &Keeper{socket: os.NewFile(uintptr(fd), "wrapper"), wrapper: os.Getppid(), wrapperGroup: unix.Getpgrp(), signals: notifyForwarded(),
		wrapperGone: make(chan struct{}), starting: make(chan struct{}), waited: make(chan struct{}), terminal: openTerminal()}
	if ctx.Err() != nil && len(k.signals) == 0 {
		return nil, nil, ctx.Err()
	}
	signal.Notify(make(chan os.Signal, 1), unix.SIGPIPE) // a closed standard error must not kill the keeper
	go func() {
		defer close(k.wrapperGone)
		_, _ = io.Copy(io.Discard, k.socket) // the wrapper writes nothing
	}()
	waiting, interrupt := context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		defer close(k.waited)
		k.interruption = k.awaitInterruption()
		if k.interruption != 0 {
			interrupt()
		}
	}()
	return k, waiting, nil
}

// awaitInterruption returns the signal that cancels the wait for the lock, or 0 when the job
// starts.
func (k *Keeper) awaitInterruption() syscall.Signal {
	for {
		select {
		case s := <-k.signals:
			if s != unix.SIGWINCH && s != unix.SIGCONT {
				return s.(syscall.Signal)
			}
		case <-k.wrapperGone:
			return unix.SIGKILL
		case <-k.starting:
			return 0
		}
	}
}

// WrapperPID returns the ID of the process that the user started.
func (k *Keeper) WrapperPID() int { return k.wrapper }

// Interrupted returns the exit status after the context of NewKeeper was canceled.
func (k *Keeper) Interrupted() int {
	<-k.waited
	return StatusSignal + int(k.interruption)
}

// Run runs the job until all its processes have exited. It can be called once.
func (k *Keeper) Run(spec Spec) (Result, error) {
	close(k.starting)
	<-k.waited
	if k.interruption != 0 {
		return Result{Status: k.Interrupted()}, nil
	}
	runtime.LockOSThread() // the command gets its parent-death signal when this thread exits
	defer runtime.UnlockOSThread()
	children := make(chan os.Signal, 1)
	signal.Notify(children, unix.SIGCHLD)
	signal.Notify(k.signals, unix.SIGTSTP)
	err := k.start(spec)
	signal.Ignore(unix.SIGTTOU) // only now, because the job would inherit it
	if err != nil {
		k.reclaimTerminal()
		return notStarted(err)
	}
	k.send(k.group)
	status, stopped := k.supervise(spec, children)
	if k.reclaimTerminal() && !k.interrupting && status.Signaled() && status.Signal() == unix.SIGINT {
		k.send(jobInterrupted)
	} else {
		k.send(jobGone)
	}
	return Result{Status: exitStatus(status), Stopped: stopped}, nil
}

func (k *Keeper) send(message int) { _, _ = fmt.Fprintln(k.socket, message) } // the wrapper may have been killed

// start leaves the process group of the wrapper, and starts the command in a third one.
func (k *Keeper) start(spec Spec) error {
	if err := unix.Setpgid(0, 0); err != nil {
		return err
	}
	adoptOrphans()
	k.interactive = k.wrapper == k.wrapperGroup && terminal(unix.Stdin).foreground() != 0 && terminal(unix.Stdout).foreground() != 0
	foreground := k.interactive && k.terminal.foreground() == k.wrapperGroup
	start := func(args []string) (*exec.Cmd, error) {
		c := command(args, spec.Env)
		c.SysProcAttr = local.Attached()
		if c.SysProcAttr == nil {
			c.SysProcAttr = &syscall.SysProcAttr{}
		}
		c.SysProcAttr.Setpgid, c.SysProcAttr.Foreground, c.SysProcAttr.Ctty = true, foreground, int(k.terminal)
		return c, c.Start()
	}
	c, err := start(spec.Command)
	if errors.Is(err, unix.ENOEXEC) { // a script without #!, which execvp(3) gives to the shell
		c, err = start(slices.Concat([]string{"/bin/sh", c.Path}, spec.Command[1:]))
	}
	if err != nil {
		return err
	}
	k.group = c.Process.Pid
	_ = c.Process.Release() // reap waits for it
	return nil
}

// supervise forwards signals until all processes of the job have exited. It returns the status of
// the command, and whether Spec.Stop fired.
func (k *Keeper) supervise(spec Spec, children <-chan os.Signal) (status syscall.WaitStatus, stopped bool) {
	var poll, kill <-chan time.Time
	var killAt time.Time
	terminate := func(at time.Time) {
		if killAt.IsZero() && time.Until(at) > 0 {
			k.signal(unix.SIGTERM)
			k.signal(unix.SIGCONT) // it may be suspended
		}
		if killAt.IsZero() || at.Before(killAt) {
			killAt, kill = at, time.After(time.Until(at))
		}
	}
	wrapperGone, exited := k.wrapperGone, false
	for {
		select {
		case s := <-k.signals:
			k.forward(s.(syscall.Signal))
		case at := <-spec.Stop:
			stopped = true
			terminate(at)
		case <-wrapperGone:
			wrapperGone = nil
			terminate(time.Now().Add(spec.Grace))
		case <-kill:
			k.signal(unix.SIGKILL)
			kill = time.After(pollInterval) // a process may have formed a new group meanwhile
		case <-children:
		case <-poll:
		}
		if s, ok := k.reap(); ok {
			status, exited = s, true
		}
		if exited && !k.running() {
			return status, stopped
		} else if exited {
			poll = time.After(pollInterval)
		}
	}
}

// reap handles the children that have exited or stopped. It returns the status of the command if
// that has exited.
func (k *Keeper) reap() (status syscall.WaitStatus, exited bool) {
	for {
		var w syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &w, syscall.WNOHANG|syscall.WUNTRACED, nil)
		switch {
		case errors.Is(err, unix.EINTR):
		case err != nil || pid == 0:
			return status, exited
		case w.Stopped():
			if group, _ := unix.Getpgid(pid); group == k.group {
				k.onStop(w.StopSignal())
			}
		case pid == k.group:
			status, exited = w, true
		}
	}
}

// running reports whether any process of the job still exists.
func (k *Keeper) running() bool { return groupExists(k.group) || len(descendantGroups()) > 0 }

func groupExists(group int) bool { return !errors.Is(unix.Kill(-group, 0), unix.ESRCH) }

// signal sends a signal to all processes of the job.
func (k *Keeper) signal(s syscall.Signal) {
	_ = unix.Kill(-k.group, s) // the group may be empty
	for _, group := range descendantGroups() {
		if group != k.group {
			_ = unix.Kill(-group, s)
		}
	}
}

// forward sends a signal that the wrapper received to the job.
func (k *Keeper) forward(s syscall.Signal) {
	switch s {
	case unix.SIGTSTP:
		k.suspending = true
	case unix.SIGINT:
		k.interrupting = true
	case unix.SIGCONT:
		k.suspending = false
		if k.interactive {
			k.terminal.pass(k.wrapperGroup, k.group)
		}
	}
	k.signal(s)
}

// onStop propagates a stop of the job to the wrapper, so that the user's shell sees a stopped job.
func (k *Keeper) onStop(s syscall.Signal) {
	hasTerminal := k.terminal.foreground() == k.group
	switch {
	case s == unix.SIGTTIN || s == unix.SIGTTOU: // it used the terminal from the background
		if hasTerminal || k.terminal.pass(k.wrapperGroup, k.group) {
			k.signal(unix.SIGCONT)
		} else {
			_ = unix.Kill(-k.wrapperGroup, s)
		}
	case !hasTerminal && !k.suspending: // the process that stopped it also resumes it
	case !hasJobControl(k.wrapperGroup): // the kernel discards Ctrl-Z here, as nothing could resume the job
		if s == unix.SIGTSTP {
			k.signal(unix.SIGCONT)
		}
	case k.terminal.pass(k.group, k.wrapperGroup): // SIGSTOP, because the wrapper handles SIGTSTP
		_ = unix.Kill(-k.wrapperGroup, unix.SIGSTOP)
	case os.Getppid() == k.wrapper:
		_ = unix.Kill(k.wrapper, unix.SIGSTOP)
	}
	k.suspending = false
}

// reclaimTerminal returns the terminal to the wrapper if the foreground group has exited, and
// reports whether it did.
func (k *Keeper) reclaimTerminal() bool {
	group := k.terminal.foreground()
	return group != 0 && !groupExists(group) && k.terminal.pass(group, k.wrapperGroup)
}
