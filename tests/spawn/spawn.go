// Package spawn starts programs as processes that do not outlive the one that started
// them, and keeps their logs.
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
)

// Process is a running program with pipes to its standard streams.
type Process struct {
	Cmd  *exec.Cmd
	In   *os.File
	Out  *os.File
	Logs *Logs
	// Exited is closed when it has ended.
	Exited chan struct{}
}

// Starter runs functions on one OS thread that lives as long as the processes that it
// starts should. The kernel sends a child its parent-death signal when the thread that
// started it ends, and Go may end a thread at any time.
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

// On is Do for a function that also returns something, such as a socket of a machine.
func On[T any](s Starter, f func() (T, error)) (v T, err error) {
	err = s.Do(func() (err error) { v, err = f(); return err })
	return v, err
}

// Run runs a command on the thread to its end, or for a minute. It returns what the command
// prints, and its exit status.
func (s Starter) Run(cmd *exec.Cmd) (out, errs string, status int, err error) {
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := s.Do(cmd.Start); err != nil {
		return "", "", 0, err
	}
	timer := time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() })
	defer timer.Stop()
	_ = cmd.Wait() // how it ended is in ProcessState
	return stdout.String(), stderr.String(), cmd.ProcessState.ExitCode(), nil
}

// Start starts a program with additional environment.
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
	cmd.Env = append(os.Environ(), env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = inRead, outWrite, l
	cmd.SysProcAttr = attributes()
	cmd.WaitDelay = 5 * time.Second
	err = on.Do(cmd.Start)
	// The program has its own ends. If ours stayed open, neither side would ever see the
	// end of the other.
	_, _ = inRead.Close(), outWrite.Close()
	if err != nil {
		return nil, errors.Join(err, inWrite.Close(), outRead.Close())
	}
	p := &Process{Cmd: cmd, In: inWrite, Out: outRead, Logs: l, Exited: make(chan struct{})}
	go func() {
		_ = cmd.Wait() // how it ended is in ProcessState
		fmt.Fprintf(l, "--- process %d: %v\n", cmd.Process.Pid, cmd.ProcessState)
		close(p.Exited)
	}()
	return p, nil
}

// Kill ends the process with SIGKILL, and returns when it is gone.
func (p *Process) Kill() {
	_ = p.Cmd.Process.Kill()
	<-p.Exited
	_, _ = p.In.Close(), p.Out.Close()
}

// Signal sends it a signal.
func (p *Process) Signal(s syscall.Signal) error { return p.Cmd.Process.Signal(s) }

// Running says whether it is still running.
func (p *Process) Running() bool {
	select {
	case <-p.Exited:
		return false
	default:
		return true
	}
}

// Log is what it has logged, after what was in its Logs before.
func (p *Process) Log() string { return p.Logs.String() }

// Logs keeps what is logged, by all starts of a node and all goroutines.
type Logs struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

var _ io.Writer = (*Logs)(nil)

// Write adds to it.
func (l *Logs) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(b)
}

// String is all of it.
func (l *Logs) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.String()
}

// Clear deletes them.
func (l *Logs) Clear() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.buf.Reset()
}

// Excerpt is a part of the log: its end, and the lines around the first fault.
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

// Fault is a line of the log which shows that the program itself is broken.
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

// WithoutRacesOfErgo is a program's log without the reports of races in which both
// accesses are in ergo itself.
func WithoutRacesOfErgo(s string) string {
	parts := strings.Split(s, raceRule)
	kept := slices.DeleteFunc(slices.Clone(parts), func(part string) bool {
		return strings.Contains(part, RaceMarker) && raceOfErgo(part)
	})
	s = strings.Join(kept, "")
	if len(kept) < len(parts) && !strings.Contains(s, RaceMarker) {
		s = racesFound.ReplaceAllString(s, "") // the count of them, at the end
	}
	return s
}

var racesFound = regexp.MustCompile(`(?m)^Found \d+ data race\(s\)\n?`)

const (
	// RaceMarker is in each report of the race detector.
	RaceMarker = "DATA RACE"
	raceRule   = "==================\n" // stands around each report of a race
)

// access is the first line of one of the two accesses in a report, with its function.
var access = regexp.MustCompile(`(?m)^\s*(?:Previous )?(?:[Aa]tomic )?(?:[Rr]ead|[Ww]rite) at .*\n\s*(\S+)`)

// raceOfErgo says whether both accesses of a report are in ergo itself, which clears the
// fields of an ending process while others use them.
func raceOfErgo(report string) bool {
	found := access.FindAllStringSubmatch(report, -1)
	for _, f := range found {
		if !strings.HasPrefix(f[1], "github.com/ergo-services/ergo/") {
			return false
		}
	}
	return len(found) > 0
}
