//go:build unix

package main

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/overlay"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// patientStart sets a long silence timeout. With the default, a node that lacks CPU time for 2 s
// loses its entities, and the test depends on where they run.
var patientStart = []overlay.Edit{
	{File: "../../start.go", Old: "dist.Options{", New: fmt.Sprintf("dist.Options{Silence: %d, ", expect.Silence)},
}

// edit writes a copy of a source file with replacements, and returns its path.
func edit(t *testing.T, file string, replacements map[string]string) string {
	content, err := os.ReadFile(file)
	require.NoError(t, err)
	source := string(content)
	for old, replacement := range replacements {
		require.Equal(t, 1, strings.Count(source, old), "occurrences of %q in %s", old, file)
		source = strings.Replace(source, old, replacement, 1)
	}
	path := filepath.Join(t.TempDir(), filepath.Base(file))
	require.NoError(t, os.WriteFile(path, []byte(source), 0o600))
	return path
}

// buildGo builds the program with replacements in lot.go, and returns its path.
func buildGo(t *testing.T, lotEdits map[string]string) string {
	dir := t.TempDir()
	program, edits := filepath.Join(dir, "auction"), slices.Clone(patientStart)
	for old, replacement := range lotEdits {
		edits = append(edits, overlay.Edit{File: "lot.go", Old: old, New: replacement})
	}
	list, err := overlay.Write(dir, ".", edits)
	require.NoError(t, err)
	out, err := exec.Command("nice", "go", "build", "-buildvcs=false", "-ldflags=-w", "-overlay", list, "-o", program, ".").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program
}

// goNode is a process of the Go program.
type goNode struct {
	*spawn.Process
	t       *testing.T
	replies *bufio.Reader
}

func startGo(t *testing.T, network beam.Network, program, name string, env ...string) *goNode {
	home := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(home, ".erlang.cookie"), []byte(network.Cookie), 0o400))
	env = append(env, fmt.Sprint("ERL_EPMD_PORT=", network.EPMDPort), "HOME="+home)
	p, err := spawn.Start(spawn.Main(), &spawn.Logs{}, program, []string{name}, env)
	require.NoError(t, err)
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("log of %s:\n%s", name, p.Logs.Excerpt())
		}
	})
	return &goNode{p, t, bufio.NewReader(p.Out)}
}

// do enters a command at the console, and returns the reply.
func (n *goNode) do(format string, args ...any) string {
	n.t.Helper()
	_, err := fmt.Fprintf(n.In, format+"\n", args...)
	require.NoError(n.t, err)
	require.NoError(n.t, n.Out.SetReadDeadline(time.Now().Add(expect.Timeout)))
	reply, err := n.replies.ReadString('\n')
	require.NoError(n.t, err)
	return strings.TrimSpace(reply)
}

// stopDuring stops the node cleanly, and repeats work until it has exited.
func (n *goNode) stopDuring(work func()) {
	require.NoError(n.t, n.Signal(syscall.SIGTERM))
	expect.Eventually(n.t, "the node stops", func() bool {
		work()
		return !n.Running()
	})
	require.Zero(n.t, n.Cmd.ProcessState.ExitCode())
}

// otp is the oldest installation, which shares the file system of the test.
var otp = beam.All()[0]

// buildElixir compiles a copy of the Elixir application, runs its tests, and returns its directory.
func buildElixir(t *testing.T, network beam.Network) string {
	root := otp.Dir(t, "../../clients", "../../examples")
	dir := root + "/examples/auction/elixir"
	otp.Install(t, erlclient.MixLibs, dir+"/_build/test/lib")
	mix := otp.Command(root, network.EPMDPort, "nice", "mix", "do", "format", "--check-formatted,", "compile", "--warnings-as-errors,", "test")
	mix.Dir, mix.Env = dir, append(mix.Env, "MIX_ENV=test")
	out, err := mix.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "tests, 0 failures")
	return dir
}

// startElixir starts the application in dir, with the modules of some source files replaced.
func startElixir(t *testing.T, network beam.Network, dir, name string, files ...string) *beam.Node {
	n := beam.StartElixir(t, otp, name, network)
	n.Eval("Enum.each(Path.wildcard(%q), &Code.prepend_path/1)", dir+"/_build/test/lib/*/ebin")
	for _, file := range files {
		n.Eval("Code.put_compiler_option(:ignore_module_conflict, true); Code.compile_file(%q); :ok", file)
	}
	n.Eval("{:ok, _} = Application.ensure_all_started(:auction)")
	return n
}
