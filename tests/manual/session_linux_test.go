package manual_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/ptytest"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// Sessions on the pages go as they are shown. The first line starts the nodes; then each
// "$ COMMAND" is run, and what follows "node1@127.0.0.1> " is typed at the terminal of the
// nodes. "..." stands for anything, and a pid for any pid, the same from there on.
func TestConsoleSessionsMatchOutput(t *testing.T) {
	t.Parallel()
	program := cluster.Program(t)
	for _, b := range blocks(t, "console") {
		t.Run(b.page, func(t *testing.T) {
			t.Parallel()
			lines := strings.Split(strings.TrimSpace(b.code), "\n")
			require.Regexp(t, `^\$ (go run \./cmd/node|paxoskv) local$`, lines[0])
			w := startWorld(t, program)
			for i := 1; i < len(lines); {
				end := i + 1
				for end < len(lines) && !begins(lines[end]) {
					end++
				}
				w.run(t, lines[i], lines[i+1:end])
				i = end
			}
		})
	}
}

const prompt = "node1@127.0.0.1> "

func begins(line string) bool {
	return strings.HasPrefix(line, "$ ") || strings.HasPrefix(line, prompt)
}

// world is three nodes with a shell, and the pids that the page calls otherwise.
type world struct {
	env  []string
	dir  string
	pty  *ptytest.PTY
	pids map[string]string
}

func startWorld(t *testing.T, program string) *world {
	dir := t.TempDir()
	require.NoError(t, os.Symlink(program, filepath.Join(dir, "paxoskv")))
	w := &world{dir: dir, pids: make(map[string]string)}
	w.env = append(parts.Environ(), "HOME="+dir, "PATH="+dir+":"+os.Getenv("PATH"),
		fmt.Sprint("ERL_EPMD_PORT=", ports.One(t)))
	w.pty = ptytest.Open(t)
	cmd := exec.Command(program, "local", "--log-level", "error") // a warning would stand between the answers
	cmd.Env, cmd.Dir, cmd.Stderr = w.env, dir, os.Stderr
	cmd.Stdin, cmd.Stdout = w.pty.Terminal, w.pty.Terminal
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		stuck := time.AfterFunc(expect.Timeout, func() { _ = cmd.Process.Kill() })
		w.pty.Type("\x03exit\r") // unless the shell has ended
		_ = cmd.Wait()
		stuck.Stop()
	})
	w.pty.Expect(prompt)
	return w
}

// run gives a command, and compares what comes with what the page shows.
func (w *world) run(t *testing.T, line string, shown []string) {
	for theirs, ours := range w.pids {
		line = strings.ReplaceAll(line, theirs, ours)
	}
	var got string
	if typed, ok := strings.CutPrefix(line, prompt); ok {
		// A key is erased a moment after the exit of the process that it is tied to.
		expect.Eventually(t, line, func() (bool, any) {
			got = w.enter(t, typed)
			return isNotFound(got) || !slices.ContainsFunc(shown, isNotFound), got
		})
		if typed == "exit" {
			return
		}
	} else {
		cmd := exec.Command("bash", "-c", strings.TrimPrefix(line, "$ "))
		cmd.Env, cmd.Dir = w.env, w.dir
		out, _ := cmd.CombinedOutput() // a command may fail, and the page shows how
		got = strings.TrimSpace(string(out))
	}
	w.compare(t, line, strings.Join(shown, "\n"), got)
}

func isNotFound(reply string) bool { return strings.HasPrefix(reply, "not found:") }

// enter gives a command to the shell, and returns the answer.
func (w *world) enter(t *testing.T, typed string) string {
	t.Helper()
	w.pty.Type(typed + "\r")
	if typed == "exit" {
		return ""
	}
	shown := ""
	if end := endOfEntries(typed); end != "" {
		shown = w.pty.Expect("\r\n"+end) + "\r\n" + end
		w.pty.Type("\x03")
	}
	_, answer, _ := strings.Cut(shown+w.pty.Expect(prompt), "\r\n") // after what was typed
	return strings.TrimSpace(strings.ReplaceAll(answer, "\r\n", "\n"))
}

var pid = regexp.MustCompile(`#Pid<[^>]*>`)

func (w *world) compare(t *testing.T, line, shown, got string) {
	want := regexp.QuoteMeta(pid.ReplaceAllString(shown, "PID"))
	want = strings.ReplaceAll(strings.ReplaceAll(want, "PID", `#Pid<[^>]*>`), `\.\.\.`, `(?s:.*)`)
	require.Regexp(t, "^"+want+"$", got, line)
	ours := pid.FindAllString(got, -1)
	for i, theirs := range pid.FindAllString(shown, -1) {
		if known, ok := w.pids[theirs]; ok {
			require.Equal(t, known, ours[i], line)
		}
		w.pids[theirs] = ours[i]
	}
}
