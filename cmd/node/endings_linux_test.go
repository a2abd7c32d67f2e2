package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	ossignal "os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/ptytest"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// gone reports whether a process has exited. A zombie counts as exited.
func gone(t *testing.T, pid int) bool {
	t.Helper()
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return true
	}
	after := stat[strings.LastIndexByte(string(stat), ')')+2:]
	return after[0] == 'Z' || after[0] == 'X'
}

// children are the processes that a process has started.
func children(t *testing.T, parent int) (pids []int) {
	t.Helper()
	all, err := filepath.Glob("/proc/[0-9]*/stat")
	require.NoError(t, err)
	for _, path := range all {
		stat, err := os.ReadFile(path)
		if err != nil {
			continue // it has ended
		}
		var state string
		var of, pid int
		_, err = fmt.Sscanf(string(stat[strings.LastIndexByte(string(stat), ')')+2:]), "%s %d", &state, &of)
		require.NoError(t, err)
		if of == parent {
			_, err = fmt.Sscan(string(stat), &pid)
			require.NoError(t, err)
			pids = append(pids, pid)
		}
	}
	return pids
}

// requireGone waits until all nodes have exited, and kills any that remain.
func (r *testCluster) requireGone(t *testing.T) {
	t.Helper()
	for _, pid := range r.pids {
		if !assert.Eventually(t, func() bool { return gone(t, pid) }, 20*time.Second, time.Millisecond, "process %d is left behind", pid) {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}

// No node is left behind, not even a paused one.
func TestNodesStopHoweverLauncherExits(t *testing.T) {
	// Under nohup the program would inherit an ignored SIGHUP.
	hangups := make(chan os.Signal, 1)
	ossignal.Notify(hangups, syscall.SIGHUP)
	defer ossignal.Stop(hangups)
	signal := func(sig syscall.Signal) func(*testing.T, *testCluster) {
		return func(t *testing.T, r *testCluster) { require.NoError(t, r.cmd.Process.Signal(sig)) }
	}
	for _, test := range []struct {
		name   string
		end    func(*testing.T, *testCluster)
		status int // -1 means that a signal ended it.
	}{
		{"exit", func(t *testing.T, r *testCluster) { r.shell(t, "exit", "ok") }, statusOK},
		{"end of input", func(t *testing.T, r *testCluster) { require.NoError(t, r.in.Close()) }, statusOK},
		{"SIGINT", signal(syscall.SIGINT), statusOK},
		{"SIGTERM", signal(syscall.SIGTERM), statusOK},
		{"SIGHUP", signal(syscall.SIGHUP), statusOK},
		{"SIGQUIT", signal(syscall.SIGQUIT), 2},
		{"panic", signal(syscall.SIGUSR1), 2},
		{"SIGKILL", signal(syscall.SIGKILL), -1},
	} {
		t.Run(test.name, func(t *testing.T) {
			r := startCluster(t)
			r.shell(t, "pause-node 3", "ok")
			test.end(t, r)
			_ = wait(t, r.cmd)
			require.Equal(t, test.status, r.cmd.ProcessState.ExitCode())
			r.requireGone(t)
		})
	}
}

func TestSignalDuringCommandStopsAllNodes(t *testing.T) {
	r := startCluster(t)
	r.shell(t, "pause-node 1", "ok")
	_, err := io.WriteString(r.in, "at 1 get ready --timeout 1m\n")
	require.NoError(t, err)
	require.NoError(t, r.cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, wait(t, r.cmd))
	r.requireGone(t)
}

func TestSignalCancelsReadOfStandardInput(t *testing.T) {
	for _, args := range [][]string{{"put", "k", "-"}, {"restore"}} {
		cmd := program(t, args...)
		in, err := cmd.StdinPipe()
		require.NoError(t, err)
		var errs strings.Builder
		cmd.Stderr = &errs
		require.NoError(t, cmd.Start())
		_, err = io.WriteString(in, strings.Repeat(" ", 1<<20)) // more than a pipe holds, so it reads by now
		require.NoError(t, err)
		require.NoError(t, cmd.Process.Signal(syscall.SIGINT))
		require.Error(t, wait(t, cmd))
		require.Equal(t, progname.Base+": cancelled\n", errs.String())
	}
}

// The cookie must not appear on the command line of a node.
func TestLocalControlsNodesAndHidesCookie(t *testing.T) {
	r := startCluster(t, "--nodes", "3", "--cookie", "SECRET")
	for _, pid := range r.pids {
		line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		require.NoError(t, err)
		require.NotContains(t, string(line), "SECRET")
	}
	for _, step := range [][2]string{
		{"start-node 4", "{ok,'node4@127.0.0.1'}"},
		{"start-node 4", "{error,already_started}"},
		{"at 4 get ready", "{ok,yes}"},
		{"at 5 get ready", "{error,node_down}"},
		{"kill-node 1", "ok"},
		{"kill-node 1", "{error,node_down}"},
		{"at 1 get ready", "{error,node_down}"},
		{"get ready", "{ok,yes}"},
		{"start-node 1", "{ok,'node1@127.0.0.1'}"},
		{"at 1 exit", "ok"},
		{"at 1 spawn", "{error,node_down}"},
		{"exit", "ok"},
	} {
		r.shell(t, step[0], step[1])
	}
	require.NoError(t, wait(t, r.cmd))
	r.requireGone(t)
}

// startAtTerminal starts the program with a controlling terminal.
func startAtTerminal(t *testing.T, args ...string) (*ptytest.PTY, *exec.Cmd) {
	t.Helper()
	pty := ptytest.Open(t)
	cmd := program(t, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = pty.Terminal, pty.Terminal, pty.Terminal
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	return pty, cmd
}

func TestLocalShellEditsAndCancelsLines(t *testing.T) {
	pty, cmd := startAtTerminal(t, "local")
	prompt := "\r\nnode1@127.0.0.1> "
	pty.Expect("node1@127.0.0.1 to node3@127.0.0.1")
	pty.Expect("\r\n" + greetingHint + "\r\nstatus page: http://127.0.0.1:")
	pty.Expect(prompt)
	before := pty.Settings()
	pty.Answers("at 2 pu\tlang ergo\r", "\r\nergo"+prompt)
	pty.Answers("pau\t2\r", "pause-node 2\r\nok"+prompt)
	pty.Answers("at 2 get lang\r", "at 2 get lang\r\n")
	pty.Answers("\x03", "cancelled"+prompt)
	pty.Type("res\tode 2")
	pty.Answers("\x03"+"get \"lang\"\r", "\r\nnot found")
	require.Contains(t, pty.Expect(prompt), "lang (an atom)")
	pty.Answers("put list '[1]'\r", "\r\n'[1]'\r\nnote: ")
	require.Regexp(t, "quotes.*atom", pty.Expect(prompt))
	pty.Answers("watch lang\r", "\r\n{chosen,lang,")
	pty.Expect("\r\n{current,lang}\r\n")
	pty.Answers("\x03", prompt)
	pty.Answers("members\r", "\r\nNODE             STATE\r\nnode1@127.0.0.1  connected\r\n")
	pty.Expect(prompt)
	pty.Type("\x04")
	require.NoError(t, wait(t, cmd))
	require.NotEqual(t, before, pty.Settings(), "the terminal was raw, and is not any more")
}

// In the background of a terminal a read would suspend the node, and /dev/null supplies no script.
func TestNodeWithoutInteractiveInputRunsUntilSignal(t *testing.T) {
	const said = "not interactive"
	require.Contains(t, firstLineThenStop(t, program(t, "1")), said)

	pty := ptytest.Open(t)
	node := program(t, "1")
	cmd := exec.Command("bash", "-mc", `"$0" 1 & wait`, node.Path)
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = node.Env, pty.Terminal, pty.Terminal, pty.Terminal
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	require.NoError(t, cmd.Start())
	pty.Expect(said)
	pty.Expect("[quorum:no]")
	for _, pid := range children(t, cmd.Process.Pid) {
		require.NoError(t, syscall.Kill(pid, syscall.SIGTERM))
	}
	require.NoError(t, wait(t, cmd))
}

// Without a greeting the URL goes to standard error, so that scripts do not mistake it for a reply.
func TestLocalPrintsStatusPageToStderr(t *testing.T) {
	for _, args := range []string{"", "--no-shell"} {
		site := fmt.Sprintf("localhost:%d", ports.One(t))
		cmd := program(t, strings.Fields("local --nodes 1 --log-level error --http "+site+" "+args)...)
		_, err := cmd.StdinPipe() // EOF would exit the shell
		require.NoError(t, err)
		require.Regexp(t, "^status page: http://"+site+`/#token=\w+$`, firstLineThenStop(t, cmd))
	}
}

func TestTerminalHangupStopsAllNodes(t *testing.T) {
	pty, cmd := startAtTerminal(t, "local")
	pty.Expect("\r\nnode1@127.0.0.1> ")
	r := &testCluster{pids: children(t, cmd.Process.Pid)}
	require.Len(t, r.pids, 3)
	require.NoError(t, pty.Terminal.Close())
	require.NoError(t, pty.HangUp())
	_ = wait(t, cmd)
	r.requireGone(t)
}
