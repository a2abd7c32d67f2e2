package beam

import (
	"bufio"
	"embed"
	"encoding/base64"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

//go:embed drivers
var drivers embed.FS

const (
	// replyPrefix marks the output lines of a driver that are replies.
	replyPrefix = "github.com/paxoskv/paxoskv/ "
	// failed is the prefix of a reply that reports an error.
	failed = "FAILED"
	// replyTimeout is how long a node may take to reply or to exit.
	replyTimeout = 60 * time.Second
)

// Network configures how a node connects to others.
type Network struct {
	Cookie   string
	EPMDPort uint16
	// Passive nodes only accept connections.
	Passive bool
	// Silence is the silence timeout of the store's nodes, which the client paxos_kv has to know.
	// 0 selects the default.
	Silence time.Duration
	// On starts the process; nil selects the caller's thread.
	On spawn.Starter
}

// start starts cmd on the network's machine.
func (n Network) start(cmd *exec.Cmd) error {
	if n.On == nil {
		return cmd.Start()
	}
	return n.On.Do(cmd.Start)
}

func (n Network) flags() []string {
	flags := []string{"-start_epmd", "false", "-connect_all", "false"}
	if n.Passive {
		flags = append(flags, "-kernel", "dist_auto_connect", "never")
	}
	if n.Silence != 0 {
		flags = append(flags, "-paxos_kv", "silence", fmt.Sprint(n.Silence.Milliseconds()))
	}
	return flags
}

// Node is an Erlang or Elixir node. It is killed when its test finishes.
type Node struct {
	Name    string
	Release string
	t       testing.TB
	o       OTP
	dir     string
	cmd     *exec.Cmd
	in      io.WriteCloser
	lines   chan string // closed at the end of the output
}

// StartErlang starts a node that evaluates Erlang expressions. flags are passed to erl.
func StartErlang(t testing.TB, o OTP, name string, n Network, flags ...string) *Node {
	t.Helper()
	dir := o.Dir(t)
	driver := o.writeDriver(t, dir, "driver.erl")
	args := append([]string{"+pc", "unicode", "-noshell", "-name", name, "-setcookie", n.Cookie}, n.flags()...)
	args = append(args, flags...)
	args = append(args, "-eval", o.loader(t, driver)+", driver:start()")
	e := start(t, o, dir, name, n, o.Command(dir, n.EPMDPort, "erl", args...))
	require.Equal(t, fmt.Sprintf("%q", o.actual().Release), e.Eval("erlang:system_info(otp_release)"))
	return e
}

// StartElixir starts a node that evaluates Elixir expressions.
func StartElixir(t testing.TB, o OTP, name string, n Network) *Node {
	t.Helper()
	dir := o.Dir(t)
	driver := o.writeDriver(t, dir, "driver.exs")
	e := start(t, o, dir, name, n, o.Command(dir, n.EPMDPort, "elixir", "--name", name, "--cookie", n.Cookie,
		"--erl", strings.Join(n.flags(), " "), driver))
	require.Equal(t, fmt.Sprintf("%q", o.actual().Release), e.Eval("System.otp_release()"))
	return e
}

// writeDriver copies an embedded driver into a directory from Dir and returns its path.
func (o OTP) writeDriver(t testing.TB, dir, name string) string {
	t.Helper()
	text, err := drivers.ReadFile(path.Join("drivers", name))
	require.NoError(t, err)
	o.Write(t, path.Join(dir, name), string(text))
	return path.Join(dir, name)
}

func start(t testing.TB, o OTP, dir, name string, network Network, cmd *exec.Cmd) *Node {
	t.Helper()
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, network.start(cmd), "Erlang/OTP %s is required", o.Release)
	n := &Node{Name: name, Release: o.Release, t: t, o: o, dir: dir, cmd: cmd, in: in, lines: make(chan string, 100)}
	go read(out, n.lines)
	t.Cleanup(n.Kill)
	require.Equal(t, "ready", n.nextReply())
	return n
}

// read sends the replies to lines and copies all other output to standard error.
func read(r io.Reader, lines chan<- string) {
	defer close(lines)
	for b := bufio.NewReader(r); ; {
		line, err := b.ReadString('\n')
		if text, found := strings.CutPrefix(line, replyPrefix); found {
			lines <- strings.TrimSpace(text)
		} else {
			fmt.Fprint(os.Stderr, line)
		}
		if err != nil {
			return
		}
	}
}

// Kill kills the node with SIGKILL and waits for it.
func (n *Node) Kill() {
	_ = n.cmd.Process.Kill()
	_ = n.cmd.Wait()
}

// WaitExit waits until the node exits by itself, and fails the test after replyTimeout.
func (n *Node) WaitExit() {
	n.t.Helper()
	timer := time.AfterFunc(replyTimeout, n.Kill)
	_ = n.cmd.Wait()
	require.True(n.t, timer.Stop(), "%s did not exit", n.Name)
}

// Pause suspends the process with SIGSTOP, and Continue resumes it.
func (n *Node) Pause()    { require.NoError(n.t, spawn.Signal(n.cmd.Process, syscall.SIGSTOP)) }
func (n *Node) Continue() { require.NoError(n.t, n.cmd.Process.Signal(syscall.SIGCONT)) }

// nextReply waits for the next reply of the driver.
func (n *Node) nextReply() string {
	n.t.Helper()
	timer := time.NewTimer(replyTimeout)
	defer timer.Stop()
	select {
	case line, ok := <-n.lines:
		require.True(n.t, ok, "%s has exited", n.Name)
		return line
	case <-timer.C:
		n.t.Fatalf("%s did not reply within %v", n.Name, replyTimeout)
		return ""
	}
}

// Eval evaluates an expression and returns its value as text; variables stay bound. If
// the expression fails, the test fails.
func (n *Node) Eval(format string, args ...any) string {
	n.t.Helper()
	text := fmt.Sprintf(format, args...)
	_, err := fmt.Fprintln(n.in, base64.StdEncoding.EncodeToString([]byte(text)))
	require.NoError(n.t, err, "%s has exited", n.Name)
	value, err := base64.StdEncoding.DecodeString(n.nextReply())
	require.NoError(n.t, err)
	require.False(n.t, strings.HasPrefix(string(value), failed), "%s: %.300s: %s", n.Name, text, value)
	return string(value)
}

// LoadErlang compiles a module and loads it into an Erlang node.
func (n *Node) LoadErlang(file string) {
	n.t.Helper()
	to := path.Join(n.dir, filepath.Base(file)) // where the node finds it
	require.NoError(n.t, copyAll(file, filepath.Join(n.o.root, to)))
	n.Eval("%s", n.o.loader(n.t, to))
}
