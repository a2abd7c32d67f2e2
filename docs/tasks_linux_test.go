package docs_test

import (
	"bufio"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/cluster"
)

// The tasks in the table of docs/tasks.md have the same answers in the shell and in a script.
func TestTasksGiveSameResultsInShellAndScript(t *testing.T) {
	tasks := tasks(t)
	require.Len(t, tasks, 10)
	w := startWorld(t, cluster.Program(t))
	for _, task := range tasks {
		answer := strings.Join(task["Answer"], "\n")
		for _, line := range task["Shell"] {
			w.compare(t, line, answer, w.enter(t, line))
		}
		for _, line := range task["Script"] {
			w.compare(t, line, answer, w.script(t, line))
		}
	}
	w.enter(t, "exit")
}

// current ends what a watch prints at first. After that only changes come.
const current = "{current,"

// script runs a command, and ends a watch with a signal.
func (w *world) script(t *testing.T, line string) string {
	cmd := exec.Command("bash", "-c", "exec "+line)
	cmd.Env, cmd.Dir = w.env, w.dir
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	var printed []string
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if printed = append(printed, lines.Text()); strings.HasPrefix(lines.Text(), current) {
			require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
		}
	}
	require.NoError(t, cmd.Wait(), line)
	return strings.Join(printed, "\n")
}
