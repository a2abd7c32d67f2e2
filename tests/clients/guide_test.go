package clients

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// guide is a document. A test has to run every one of its examples.
type guide struct {
	t      testing.TB
	unused []string
}

var example = regexp.MustCompile("(?s)```[a-z]+\n(.*?)```")

// readGuide returns the examples of some pages, in order.
func readGuide(t testing.TB, paths ...string) *guide {
	t.Helper()
	g := &guide{t: t}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		for _, m := range example.FindAllSubmatch(text, -1) {
			g.unused = append(g.unused, string(m[1]))
		}
	}
	return g
}

// take returns the next example that contains a text.
func (g *guide) take(text string) string {
	g.t.Helper()
	for i, e := range g.unused {
		if strings.Contains(e, text) {
			g.unused = append(g.unused[:i:i], g.unused[i+1:]...)
			return e
		}
	}
	require.FailNow(g.t, "no example is left with "+text)
	return ""
}

// takeAll returns the concatenation of one example for each text.
func (g *guide) takeAll(texts ...string) string {
	g.t.Helper()
	var all strings.Builder
	for _, text := range texts {
		all.WriteString(g.take(text))
	}
	return all.String()
}

// end checks that all examples have been used.
func (g *guide) end() {
	g.t.Helper()
	require.Empty(g.t, g.unused, "examples that nobody has tried")
}

// repository is the address of the clients in the guides.
const repository = "https://github.com/paxoskv/paxoskv"

// clientsByGit is the address of a repository with the clients in their current state.
func clientsByGit(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	for _, args := range [][]string{
		{"init", "-q", "-b", "main"},
		{"--work-tree=.", "add", "clients"},
		{"-c", "user.name=test", "-c", "user.email=test", "commit", "-q", "-m", "clients"},
	} {
		cmd := exec.Command("git", append([]string{"--git-dir=" + dir + "/.git"}, args...)...)
		cmd.Dir = "../.."
		cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%v: %s", args, out)
	}
	return "file://" + dir
}

// silenceEnv returns an environment variable that gives a client the silence timeout of a network,
// so that the commands of a guide run unchanged.
func silenceEnv(n beam.Network) string {
	return fmt.Sprint("ERL_FLAGS=-paxos_kv silence ", n.Silence.Milliseconds())
}

// terminal is a program that a reader of the guide uses.
type terminal struct {
	t   testing.TB
	cmd *exec.Cmd
	in  io.Writer
	out spawn.Logs
}

// open starts a program as in a terminal of its own.
func open(t testing.TB, cmd *exec.Cmd) *terminal {
	t.Helper()
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	s := &terminal{t: t, cmd: cmd, in: in}
	cmd.Stdout, cmd.Stderr = &s.out, &s.out
	require.NoError(t, cmd.Start())
	t.Cleanup(s.kill)
	return s
}

func (s *terminal) printed() string { return s.out.String() }

// enter types some lines, and forgets the earlier output.
func (s *terminal) enter(lines string) {
	s.t.Helper()
	s.out.Clear()
	_, err := io.WriteString(s.in, strings.TrimSpace(lines)+"\n")
	require.NoError(s.t, err, "%s", s.printed())
}

// reads waits until the program has printed a text.
func (s *terminal) reads(text string) {
	s.t.Helper()
	expect.Eventually(s.t, "it prints "+text, func() (bool, any) {
		printed := s.printed()
		return strings.Contains(printed, text), printed
	})
}

func (s *terminal) kill() {
	_ = s.cmd.Process.Kill()
	_ = s.cmd.Wait()
}

// ticks waits until one of two terminals shows that its node ticks, and returns both,
// that one first.
func ticks(t testing.TB, all map[string]*terminal) (one, other string) {
	t.Helper()
	expect.Eventually(t, "one of them ticks", func() (bool, any) {
		for name, s := range all {
			if strings.Contains(s.printed(), name+"@127.0.0.1 ticks: ") || strings.Contains(s.printed(), name+"@127.0.0.1' ticks: ") {
				one = name
				return true, nil
			}
		}
		return false, "nobody ticks"
	})
	for name := range all {
		if name != one {
			other = name
		}
	}
	return one, other
}
