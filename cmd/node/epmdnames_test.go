//go:build linux

package main

import (
	"bytes"
	"io"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/progname"
)

// The other launchers list the running nodes and exit. The names become available when the winner
// exits.
func TestOnlyOneConcurrentLauncherGetsTheNames(t *testing.T) {
	type launcher struct {
		cmd    *exec.Cmd
		in     io.WriteCloser
		errs   bytes.Buffer
		answer string
	}
	env, answered := program(t).Env, make(chan *launcher)
	start := func() {
		l := &launcher{cmd: program(t, "local", "--nodes", "2")}
		l.cmd.Env = append(l.cmd.Env, env[len(env)-1]) // All launchers share one EPMD.
		l.cmd.Stderr = &l.errs
		var err error
		l.in, err = l.cmd.StdinPipe()
		require.NoError(t, err)
		out := lines(t, l.cmd, l.cmd.StdoutPipe)
		_, err = io.WriteString(l.in, "put a b\n")
		require.NoError(t, err)
		go func() {
			out.Scan()
			l.answer = out.Text()
			answered <- l
		}()
	}
	const all = 4
	for range all {
		start()
	}
	var winner *launcher
	for range all {
		l := <-answered
		if l.answer != "" {
			require.Nil(t, winner, "two launchers have the names")
			winner = l
			continue
		}
		require.Error(t, wait(t, l.cmd))
		require.Equal(t, statusFailed, l.cmd.ProcessState.ExitCode())
		require.Regexp(t, `^`+progname.Base+`: .*already running: node1@127\.0\.0\.1.*`+
			`node1 \(port \d+\).*"`+progname.Base+` doctor".* ERL_EPMD_PORT=\d+ `+progname.Base+` local\n$`, l.errs.String())
	}
	require.NotNil(t, winner)
	require.NoError(t, winner.in.Close())
	require.NoError(t, wait(t, winner.cmd))

	start()
	require.Contains(t, (<-answered).answer, "{ok,")
}

// EPMD knows only the part of a name before the @, so the other node may have another address.
func TestNameTakenOnAnotherAddressIsExplained(t *testing.T) {
	t.Parallel()
	first := program(t, "store@127.0.0.1", "--size", "1", "--in-memory")
	in, err := first.StdinPipe()
	require.NoError(t, err)
	out := lines(t, first, first.StdoutPipe)
	_, err = io.WriteString(in, "put a b\n")
	require.NoError(t, err)
	require.True(t, out.Scan())

	second := program(t, "store@localhost", "--size", "1", "--in-memory")
	second.Env = first.Env
	_, errs, status := runProgram(t, second, "")
	require.Equal(t, statusFailed, status)
	require.Regexp(t, "already running: store@localhost.*before the @", errs)
	require.NoError(t, in.Close())
	require.NoError(t, wait(t, first))
}
