package manual_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// The Go blocks of the README are one program, whose entity keeps its state between two runs.
func TestReadmeExamplesAreOneProgram(t *testing.T) {
	parts.Long(t)
	var code strings.Builder
	for _, b := range blocks(t, "go") {
		if b.page == "README.md" {
			code.WriteString(b.code)
		}
	}
	dir := t.TempDir()
	source, program := filepath.Join(dir, "main.go"), filepath.Join(dir, "bank")
	require.NoError(t, os.WriteFile(source, []byte(code.String()), 0o600))
	out, err := exec.Command("go", "build", "-C", root, "-ldflags=-w", "-o", program, source).CombinedOutput()
	require.NoError(t, err, "%s", out)

	t.Parallel() // after the build, which would delay the nodes of other tests
	ctx, cancel := context.WithTimeout(t.Context(), 2*expect.Timeout)
	defer cancel()
	for _, balance := range []string{"10", "20"} {
		var logs strings.Builder
		run := exec.CommandContext(ctx, program)
		run.Dir, run.Stderr = dir, &logs
		run.Env = append(parts.Environ(), fmt.Sprint("ERL_EPMD_PORT=", ports.One(t)), "HOME="+dir)
		out, err := run.Output()
		require.NoError(t, err, logs.String())
		require.Regexp(t, `^mode: fast\nfencing token: \d+\nbalance: `+balance+`\n$`, string(out), logs.String())
	}
}
