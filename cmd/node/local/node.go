package local

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/cmd/node/shell"
)

// Ready is the line with which a node says that it is ready.
const Ready = "ready"

const (
	// drainTime bounds the wait for the last output of a node that has ended.
	drainTimeout = time.Second
	// killTime bounds the wait for a killed node. Only a process that is stuck
	// in the kernel takes longer.
	killTimeout = 10 * time.Second
)

// Node is a node's process.
type Node struct {
	cmd           *exec.Cmd
	in            io.Closer // The node ends when this is closed.
	out           *output
	exited        chan struct{} // Closed when the process has ended and all it said was read.
	grace         time.Duration
	paused        bool
	stopRequested atomic.Bool // It was told to end, so its end is not reported.
}

func startNode(opts Options, n int) (*Node, error) {
	c := &Node{cmd: opts.Command(n), exited: make(chan struct{}), grace: opts.StopTimeout,
		out: &output{prefix: fmt.Sprintf("node%d| ", n), to: opts.Logs, ready: make(chan struct{})}}
	logs := shell.NewLogs(c.out)
	c.cmd.Stdout, c.cmd.Stderr = logs, logs
	c.cmd.SysProcAttr = attributes()
	c.cmd.WaitDelay = drainTimeout
	var err error
	var exited <-chan struct{}
	if c.in, err = c.cmd.StdinPipe(); err == nil {
		exited, err = Run(c.cmd)
	}
	if err != nil {
		return nil, fmt.Errorf("local: %w", err)
	}
	go func() {
		<-exited
		if !c.stopRequested.Load() {
			fmt.Fprintf(logs, "ended by itself: %v\n", c.cmd.ProcessState)
		}
		close(c.exited)
	}()
	return c, nil
}

// Run starts a command, and returns what is closed when it has ended. On Linux the command gets its
// parent-death signal when the *thread* that has started it ends, and Go may end a thread at any time. So
// this one is locked to a goroutine that lives as long as the command.
func Run(c *exec.Cmd) (ended <-chan struct{}, err error) {
	started, done := make(chan error), make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		err := c.Start()
		started <- err
		if err == nil {
			_ = c.Wait() // its state says how it ended
		}
	}()
	return done, <-started
}

// up tells whether the process runs, paused or not.
func (n *Node) up() bool {
	select {
	case <-n.exited:
		return false
	default:
		return true
	}
}

// Pause stops the process as SIGSTOP does: it exists, but does nothing.
func (n *Node) Pause() error { return n.pause(true, pause) }

// Resume continues a paused process.
func (n *Node) Resume() error { return n.pause(false, resume) }

func (n *Node) pause(stop bool, act func(*os.Process) error) error {
	if err := act(n.cmd.Process); errors.Is(err, os.ErrProcessDone) {
		return ErrNodeDown
	} else if err != nil {
		return fmt.Errorf("local: %w", err)
	}
	n.paused = stop
	return nil
}

// Kill ends the process at once, as SIGKILL does, and waits until it is gone.
func (n *Node) Kill() error {
	n.stopRequested.Store(true)
	if err := n.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("local: %w", err)
	}
	if !closedWithin(n.exited, killTimeout) {
		return fmt.Errorf("local: process %d is still there %v after it was killed", n.cmd.Process.Pid, killTimeout)
	}
	return nil
}

// Stop lets the process end in order, and kills it if that takes too long.
func (n *Node) Stop() error {
	n.stopRequested.Store(true)
	n.in.Close()
	if !n.paused && closedWithin(n.exited, n.grace) {
		return nil
	}
	return n.Kill()
}

func closedWithin(done <-chan struct{}, d time.Duration) bool {
	select {
	case <-done:
		return true
	case <-time.After(d):
		return false
	}
}
