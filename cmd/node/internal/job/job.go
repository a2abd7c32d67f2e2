// Package job runs the command of "paxoskv lock" so that none of its processes outlives the lock.
//
// On Unix there are three parties:
//
//   - The wrapper is the process that the user started. It forwards signals to the keeper, and
//     returns its status.
//   - The keeper is a second process of this program. It holds the lock, and is the parent of the
//     command.
//   - The job is the command and its descendants, in a process group of their own.
//
// The wrapper and the keeper are in different process groups, and each stops the job if the other
// is killed. The keeper also keeps the lock alive while Ctrl-Z has suspended the wrapper and the
// job.
//
// On other systems the wrapper is its own keeper, and the job is the command alone.
package job

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"time"
)

// The exit statuses of POSIX shells for a command that did not exit by itself.
const (
	StatusCannotRun = 126
	StatusNotFound  = 127
	// StatusSignal plus the number of a signal is the status after that signal.
	StatusSignal = 128
)

// Spec describes a job.
type Spec struct {
	// Command is the program and its arguments.
	Command []string
	// Env is added to the environment in which the wrapper was started.
	Env []string
	// Stop delivers deadlines. The job receives SIGKILL at the earliest one, and SIGTERM at once
	// unless that deadline has passed.
	Stop <-chan time.Time
	// Grace is the time between SIGTERM and SIGKILL after the wrapper was killed.
	Grace time.Duration
}

// Result is how a job finished.
type Result struct {
	// Status is the exit status of the command, as a shell reports it.
	Status int
	// Stopped reports whether Spec.Stop interrupted the job.
	Stopped bool
}

// keeperEnv marks the keeper. Its value is the descriptor of the keeper's socket to the wrapper.
const keeperEnv = "PAXOSKV_LOCK_KEEPER"

var keeperSocket, environ = takeEnvironment()

// takeEnvironment removes keeperEnv from the environment, and returns its value and a copy of the
// rest. It runs before flags are parsed, because parsing removes their variables from the
// environment.
func takeEnvironment() (socket string, env []string) {
	socket = os.Getenv(keeperEnv)
	_ = os.Unsetenv(keeperEnv) // fails only for an invalid name
	return socket, os.Environ()
}

// IsChild reports whether this process is a keeper that a wrapper has started.
func IsChild() bool { return keeperSocket != "" }

// command prepares a command with the standard streams and the original environment of this
// process.
func command(args, env []string) *exec.Cmd {
	c := exec.Command(args[0], args[1:]...)
	if errors.Is(c.Err, exec.ErrDot) { // the user's PATH names the working directory
		c.Err = nil
	}
	c.Stdin, c.Stdout, c.Stderr = os.Stdin, os.Stdout, os.Stderr
	c.Env = slices.Concat(environ, env)
	return c
}

// notStarted returns the result for a command that could not be started.
func notStarted(err error) (Result, error) {
	status := StatusCannotRun
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		status = StatusNotFound
	}
	return Result{Status: status}, fmt.Errorf("the command cannot run: %w", err)
}
