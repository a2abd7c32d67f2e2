package main

import (
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestMain runs the program instead of the tests when a test requests it, because a process may run
// only one node.
func TestMain(m *testing.M) {
	if os.Getenv("EMBED_TEST_RUN") != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

const want = `a cluster of 1: [embed@127.0.0.1]
put printer for the first: first has it, created: true
put printer for the second: first has it, created: false
the worker holds it: true
the worker exited, and the key was erased
put printer for the third: third has it, created: true
`

func TestExamplePrintsExpectedOutput(t *testing.T) {
	self, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), self)
	cmd.Env = append(os.Environ(), "EMBED_TEST_RUN=1")
	cmd.WaitDelay = time.Second
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	require.NoError(t, err)
	require.Equal(t, want, string(out))
}
