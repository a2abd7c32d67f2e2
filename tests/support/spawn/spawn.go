// Package spawn starts child processes that never outlive their parent, captures their logs, and
// controls them by RPC.
package spawn

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// Process is a running program with pipes to its standard streams.
type Process struct {
	Cmd  *exec.Cmd
	In   *os.File
	Out  *os.File
	Logs *Logs
	// Exited is closed when the process has exited.
	Exited chan struct{}
}

// Starter runs functions on one OS thread, which must live as long as the processes that it starts.
// The kernel sends the parent-death signal when the starting thread exits, and Go may terminate an
// unlocked thread at any time.
type Starter chan func()

// Main is a Starter that lives as long as the program.
var Main = sync.OnceValue(func() Starter {
	work := make(Starter)
	go func() {
		runtime.LockOSThread()
		for f := range work {
			f()
		}
	}()
	return work
})

// Do runs f on the thread, and returns its error.
func (s Starter) Do(f func() error) error {
	done := make(chan error, 1)
	s <- func() { done <- f() }
	return <-done
}

// On is Do for a function with a result, such as a socket in the thread's network namespace.
func On[T any](s Starter, f func() (T, error)) (v T, err error) {
	err = s.Do(func() (err error) { v, err = f(); return err })
	return v, err
}

// Run runs a command on the thread and returns its output and exit status. It kills the command
// after one minute.
func (s Starter) Run(cmd *exec.Cmd) (out, errs string, status int, err error) {
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := s.Do(cmd.Start); err != nil {
		return "", "", 0, err
	}
	timer := time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() })
	defer timer.Stop()
	_ = cmd.Wait() // ProcessState has the exit status
	return stdout.String(), stderr.String(), cmd.ProcessState.ExitCode(), nil
}

// Start starts a program with additional environment, and without the variables of the test suites.
func Start(on Starter, l *Logs, path string, args, env []string) (*Process, error) {
	inRead, inWrite, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	outRead, outWrite, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, inRead.Close(), inWrite.Close())
	}
	cmd := exec.Command(path, args...)
	cmd.Env = append(parts.Environ(), env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = inRead, outWrite, l
	cmd.SysProcAttr = attributes()
	cmd.WaitDelay = 5 * time.Second
	err = on.Do(cmd.Start)
	// Close the child's ends of the pipes here. Otherwise neither side would ever read EOF.
	_, _ = inRead.Close(), outWrite.Close()
	if err != nil {
		return nil, errors.Join(err, inWrite.Close(), outRead.Close())
	}
	p := &Process{Cmd: cmd, In: inWrite, Out: outRead, Logs: l, Exited: make(chan struct{})}
	go func() {
		_ = cmd.Wait() // ProcessState has the exit status
		fmt.Fprintf(l, "--- process %d: %v\n", cmd.Process.Pid, cmd.ProcessState)
		close(p.Exited)
	}()
	return p, nil
}

// Kill kills the process with SIGKILL and waits for it.
func (p *Process) Kill() {
	_ = p.Cmd.Process.Kill()
	<-p.Exited
	_, _ = p.In.Close(), p.Out.Close()
}

// Signal sends a signal to the process, like the function Signal.
func (p *Process) Signal(s syscall.Signal) error { return Signal(p.Cmd.Process, s) }

// Signal sends a signal to a child. After SIGSTOP it waits until the child has stopped: its threads
// run until one of them has handled the signal, and on a loaded machine they can serve a request
// meanwhile.
func Signal(child *os.Process, s syscall.Signal) error {
	if err := child.Signal(s); err != nil || s != syscall.SIGSTOP {
		return err
	}
	return awaitStop(child.Pid)
}

// Running reports whether the process is still running.
func (p *Process) Running() bool {
	select {
	case <-p.Exited:
		return false
	default:
		return true
	}
}

// Log returns the contents of the process's Logs, including output of earlier processes that shared
// them.
func (p *Process) Log() string { return p.Logs.String() }

// Logs is a log buffer that is safe for concurrent use. Successive processes of one node share it.
type Logs struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

var _ io.Writer = (*Logs)(nil)

// Write appends to the log.
func (l *Logs) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(b)
}

// String returns the whole log.
func (l *Logs) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.String()
}

// Clear empties the log.
func (l *Logs) Clear() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.buf.Reset()
}

// Excerpt returns the end of the log, and the lines around the first fault.
func (l *Logs) Excerpt() string {
	const maxTail, around = 20000, 4000
	s := l.String()
	if len(s) <= maxTail {
		return s
	}
	shown := "..." + s[len(s)-maxTail:]
	if sign := l.Fault(); sign != "" {
		at := strings.Index(s, sign)
		shown = "..." + s[max(0, at-around):min(len(s), at+around)] + "\n...\n" + shown
	}
	return shown
}

// Fault returns the marker of a panic, fatal error or data race in the log, or "" if there is none.
func (l *Logs) Fault() string {
	s := l.String()
	for _, sign := range []string{"panic:", "fatal error:", "Panic reason:"} {
		if strings.Contains(s, sign) {
			return sign
		}
	}
	if strings.Contains(WithoutRacesOfErgo(s), RaceMarker) {
		return RaceMarker
	}
	return ""
}

// WithoutRacesOfErgo removes from a log the race reports in which both accesses are inside ergo.
func WithoutRacesOfErgo(s string) string {
	parts := strings.Split(s, raceRule)
	kept := slices.DeleteFunc(slices.Clone(parts), func(part string) bool {
		return strings.Contains(part, RaceMarker) && raceOfErgo(part)
	})
	s = strings.Join(kept, "")
	if len(kept) < len(parts) && !strings.Contains(s, RaceMarker) {
		s = racesFound.ReplaceAllString(s, "") // the final count
	}
	return s
}

var racesFound = regexp.MustCompile(`(?m)^Found \d+ data race\(s\)\n?`)

const (
	// RaceMarker occurs in every report of the race detector.
	RaceMarker = "DATA RACE"
	raceRule   = "==================\n" // delimits each race report
)

// access matches the first line of an access in a race report, and captures its function.
var access = regexp.MustCompile(`(?m)^\s*(?:Previous )?(?:[Aa]tomic )?(?:[Rr]ead|[Ww]rite) at .*\n\s*(\S+)`)

// raceOfErgo reports whether both accesses of a race are inside ergo, which clears the fields of an
// exiting process while others read them.
func raceOfErgo(report string) bool {
	found := access.FindAllStringSubmatch(report, -1)
	for _, f := range found {
		if !strings.HasPrefix(f[1], "github.com/ergo-services/ergo/") {
			return false
		}
	}
	return len(found) > 0
}
