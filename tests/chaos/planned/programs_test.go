//go:build linux

package planned

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/chaos/internal/preload"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/hooks"
	"github.com/paxoskv/paxoskv/tests/support/overlay"
	"github.com/paxoskv/paxoskv/tests/support/repo"
)

// programs has the paths of what the nodes run.
type programs struct {
	node, app string
	// ebin has the Erlang client and the Erlang application.
	ebin        string
	erlangClock hooks.ErlangClock
}

// build builds the programs, with the edits of a mutant.
func build(t *testing.T, edits []overlay.Edit) programs {
	dir := t.TempDir()
	list, err := overlay.Write(dir, repo.Path("."), edits)
	require.NoError(t, err)
	withHooks, err := overlay.Write(t.TempDir(), repo.Path("."), slices.Concat(hooks.Edits, preload.Edits(t), edits))
	require.NoError(t, err)
	ofNode := list
	if dataOptions.Megabytes > 0 {
		ofNode = withHooks
	}
	mustRun(t, exec.Command("go", "build", "-ldflags=-w", "-overlay", ofNode, "-o", dir, repo.Path("cmd/node")))
	mustRun(t, exec.Command("go", "build", "-ldflags=-w", "-overlay", withHooks, "-o", dir, "./app"))

	ebin := beam.All()[0].BuildClient(t, editedClient(t, list)) + "/ebin"
	sources, err := filepath.Glob("testdata/*.erl")
	require.NoError(t, err)
	sources = append(sources, repo.Path("tests/support/alarms/testdata/chaos_timer.erl"),
		repo.Path("tests/support/transfers/testdata/chaos_account.erl"))
	mustRun(t, exec.Command("erlc", append([]string{"-Werror", "-o", ebin}, sources...)...))
	return programs{filepath.Join(dir, "node"), filepath.Join(dir, "app"), ebin, hooks.BuildErlangClock(t)}
}

// editedClient returns a copy of the Erlang client with the edits of an overlay.
func editedClient(t *testing.T, list string) string {
	dir := filepath.Join(t.TempDir(), "paxos_kv")
	require.NoError(t, os.CopyFS(filepath.Join(dir, "src"), os.DirFS(filepath.Join(erlclient.Source, "src"))))
	edited, err := overlay.Read(list)
	require.NoError(t, err)
	for original, replacement := range edited {
		if file, inClient := strings.CutPrefix(original, erlclient.Source); inClient {
			text, err := os.ReadFile(replacement)
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(filepath.Join(dir, file), text, 0o644))
		}
	}
	return dir
}
