package local

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/cmd/node/shell"
)

// Ready is the line that a node prints when it is ready.
const Ready = "ready"

const (
	// drainTimeout bounds the wait for the remaining output of a node that has exited.
	drainTimeout = time.Second
	// killTimeout bounds the wait for a killed node to exit. Only a process that is stuck in the
	// kernel takes longer.
	killTimeout = 10 * time.Second
)

// Node is the operating system process of a node.
type Node struct {
	cmd           *exec.Cmd
	in            io.Closer // The node exits when this is closed.
	out           *output
	exited        chan struct{} // Closed when the process has exited and its output is drained.
	grace         time.Duration
	isPersistent  bool
	paused        bool
	stopRequested atomic.Bool // Set by Stop and Kill, whose exits are not logged.
}

func startNode(opts Options, n int) (*Node, error) {
	c := &Node{cmd: opts.Command(n), exited: make(chan struct{}), grace: opts.StopTimeout, isPersistent: opts.IsPersistent,
		out: &output{prefix: fmt.Sprintf("node%d| ", n), to: opts.Logs, ready: make(chan struct{})}}
	logs := shell.NewLogs(c.out)
	c.cmd.Stdout, c.cmd.Stderr = logs, logs
	c.cmd.SysProcAttr = attributes()
	c.cmd.WaitDelay = drainTimeout
	var err error
	var exited <-chan struct{}
	c.in, err = c.cmd.StdinPipe()
	if err == nil {
		exited, err = Run(c.cmd)
	}
	if err != nil {
		return nil, fmt.Errorf("local: %w", err)
	}
	go func() {
		<-exited
		if !c.stopRequested.Load() {
			fmt.Fprintf(logs, "exited unexpectedly: %v\n", c.cmd.ProcessState)
		}
		close(c.exited)
	}()
	return c, nil
}

// Run starts a command and returns a channel that is closed when the command has exited.
//
// On Linux, a child receives its parent-death signal when the thread that started it exits, and Go
// may terminate a thread at any time. Run therefore locks that thread to a goroutine that outlives
// the command.
func Run(c *exec.Cmd) (ended <-chan struct{}, err error) {
	started, done := make(chan error), make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		err := c.Start()
		started <- err
		if err == nil {
			_ = c.Wait() // c.ProcessState has the exit status
		}
	}()
	return done, <-started
}

// up reports whether the process is running or paused.
func (n *Node) up() bool {
	select {
	case <-n.exited:
		return false
	default:
		return true
	}
}

// Pause suspends the process with SIGSTOP.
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

// Kill kills the process with SIGKILL and waits until it has exited.
func (n *Node) Kill() error {
	n.stopRequested.Store(true)
	if err := n.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("local: %w", err)
	}
	if !closedWithin(n.exited, killTimeout) {
		return fmt.Errorf("local: process %d is still running %v after it was killed", n.cmd.Process.Pid, killTimeout)
	}
	return nil
}

// Stop shuts the process down by closing its standard input. It kills the process if it is paused
// or exceeds StopTimeout. It returns an error if the node reports that its stop has failed, or if a
// persistent node exceeds StopTimeout, because its disk may hang.
func (n *Node) Stop() error {
	wasUp := n.up()
	n.stopRequested.Store(true)
	n.in.Close()
	if n.paused {
		return n.Kill()
	}
	name := strings.TrimSuffix(n.out.prefix, "| ")
	if !closedWithin(n.exited, n.grace) {
		if err := n.Kill(); err != nil || !n.isPersistent {
			return err
		}
		return fmt.Errorf("local: %s did not stop within %v, and was killed; check its log and its disk", name, n.grace)
	}
	if status := n.cmd.ProcessState.ExitCode(); wasUp && status > 0 {
		return fmt.Errorf("local: %s did not stop cleanly, and exited with the status %d; its log has the cause", name, status)
	}
	return nil
}

func closedWithin(done <-chan struct{}, d time.Duration) bool {
	select {
	case <-done:
		return true
	case <-time.After(d):
		return false
	}
}
