package manual_test

import (
	"bufio"
	"cmp"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/markdown"
)

// The commands of the basic operations print the documented output, in a script and in the shell.
func TestTasksGiveSameResultsInShellAndScript(t *testing.T) {
	t.Parallel()
	script, shell := startWorld(t, cluster.Program(t)), startWorld(t, cluster.Program(t))
	for _, task := range append(textTasks(t), termTasks(t)...) {
		line, output := strings.Trim(task["Command"], "`"), strings.Join(markdown.Code(task["Output"]), "\n")
		script.compare(t, line, output, script.script(t, line))
		typed := strings.TrimPrefix(line, "paxoskv ")
		shell.compare(t, typed, cmp.Or(output, "ok"), shell.enter(t, typed))
	}
	script.enter(t, "exit")
	shell.enter(t, "exit")
}

// endOfEntries returns the start of the line that follows the current entries, if a command is a
// watch, and otherwise "".
func endOfEntries(command string) string {
	switch command = strings.TrimPrefix(command, "paxoskv "); {
	case strings.HasPrefix(command, "watch"):
		return "{current,"
	case strings.HasPrefix(command, "kv watch"):
		return "current"
	}
	return ""
}

// script runs a command, and ends a watch with a signal.
func (w *world) script(t *testing.T, line string) string {
	cmd := exec.Command("bash", "-c", "exec "+line)
	cmd.Env, cmd.Dir = w.env, w.dir
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	var printed []string
	for lines := bufio.NewScanner(out); lines.Scan(); {
		printed = append(printed, lines.Text())
		if end := endOfEntries(line); end != "" && strings.HasPrefix(lines.Text(), end) {
			require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
		}
	}
	require.NoError(t, cmd.Wait(), line)
	return strings.Join(printed, "\n")
}
