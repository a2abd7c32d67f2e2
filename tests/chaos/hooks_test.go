//go:build linux

package chaos

import (
	"os/exec"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/chaos/internal/preload"
	"github.com/paxoskv/paxoskv/tests/support/hooks"
	"github.com/paxoskv/paxoskv/tests/support/overlay"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// build builds programs with edits and the hooks, into a folder.
func build(t *testing.T, dir string, edits []overlay.Edit, programs ...string) {
	t.Helper()
	list, err := overlay.Write(dir, "../..", slices.Concat(hooks.Edits, preload.Edits(t), edits))
	require.NoError(t, err)
	out, err := exec.Command("go", append([]string{"build", "-ldflags=-w", "-overlay", list, "-o", dir}, programs...)...).CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// The hooks change the standard library, so the first build compiles every package again.
func TestBuildWithHooks(t *testing.T) {
	parts.Long(t)
	build(t, t.TempDir(), nil, "./cmd/agent", "../../cmd/node", "./planned/app")
}
