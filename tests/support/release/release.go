// Package release builds the last release of PaxosKV from the history of the repository, and
// provides the data that releases have stored.
package release

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cache"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/overlay"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/repo"
)

// Commit returns the full hash of the last release.
func Commit(t testing.TB) string {
	t.Helper()
	return strings.TrimSpace(Current().Read(t, ".ci/released"))
}

// Release is the source of a release, which tests must not change, and its cmd/node.
type Release struct{ Source, Program string }

// Current returns the source of the working tree. Its program is cluster.Program.
func Current() Release { return Release{Source: repo.Path(".")} }

// Read returns a file of the source.
func (r Release) Read(t testing.TB, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(r.Source, path))
	require.NoError(t, err)
	return string(text)
}

// Build returns the last release, and builds it unless the cache has it.
func Build(t *testing.T) Release {
	t.Helper()
	parts.Need(t, parts.History)
	parts.Long(t)
	commit := Commit(t)
	key := cache.Key("release", commit, runtime.Version(), runtime.GOOS, runtime.GOARCH)
	dir, err := cache.Dir(key, func(dir string) error { return build(dir, commit) })
	require.NoError(t, err)
	return Release{filepath.Join(dir, "source"), filepath.Join(dir, "node-released")}
}

// withoutInlining saves a third of the compile time. .ci/api has the same flag, and reuses the
// compiled packages.
const withoutInlining = "-gcflags=github.com/paxoskv/paxoskv/...=-dwarf=false -l"

func build(dir, commit string) error {
	source, archive := filepath.Join(dir, "source"), filepath.Join(dir, "source.tar")
	for _, c := range [][]string{
		{"mkdir", source},
		{"git", "-C", repo.Path("."), "archive", "-o", archive, commit}, // if it fails: git fetch --unshallow
		{"tar", "-xf", archive, "-C", source},
		{"go", "build", "-C", source, "-buildvcs=false", withoutInlining, "-ldflags=-w", "-o", "../node-released", "./cmd/node"},
	} {
		if err := run(c...); err != nil {
			return err
		}
	}
	return os.Remove(archive)
}

// BuildTests returns the test program of a package of the release, with additional files from the
// same package of the working tree. It builds the program unless the cache has it.
func (r Release) BuildTests(t *testing.T, pkg string, files ...string) string {
	t.Helper()
	var added []overlay.Edit
	for _, file := range files {
		added = append(added, overlay.Edit{File: filepath.Join(pkg, filepath.Base(file)), New: Current().Read(t, filepath.Join(pkg, file))})
	}
	return r.compile(t, []string{"test", "-C", filepath.Join(r.Source, pkg), "-c", "-vet=off"}, added)
}

// BuildEdited returns a main package of the release, built with some edits.
func (r Release) BuildEdited(t *testing.T, pkg string, edits []overlay.Edit) string {
	t.Helper()
	return r.compile(t, []string{"build", "-C", filepath.Join(r.Source, pkg), "-buildvcs=false"}, edits)
}

// compile returns the program that the go command builds with some arguments, and with additional
// files.
func (r Release) compile(t *testing.T, args []string, added []overlay.Edit) string {
	t.Helper()
	dir, err := cache.Dir(cache.Key("released-program", fmt.Sprint(args), fmt.Sprint(added)), func(dir string) error {
		list, err := overlay.Write(dir, r.Source, added)
		if err != nil {
			return err
		}
		return run(slices.Concat([]string{"go"}, args, []string{withoutInlining, "-ldflags=-w", "-overlay", list, "-o", filepath.Join(dir, "program")})...)
	})
	require.NoError(t, err)
	return filepath.Join(dir, "program")
}

func run(command ...string) error {
	if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(command, " "), err, out)
	}
	return nil
}

// StartNode starts a store of one node of a release, and registers it with EPMD.
func StartNode(t *testing.T, r Release) ([]*cluster.Node, beam.Network, *cluster.Shell) {
	t.Helper()
	c := cluster.New(t, cluster.Setup{EPMD: true, Size: 1})
	s := c.StartProgram(r.Program, 1)
	s.Expect("cluster", cluster.ClusterLine(1, 1))
	name, port, _ := strings.Cut(c.At(1), ":")
	listed, err := epmd.NewKeeper(name, "127.0.0.1:"+port, c.EPMDPort())
	require.NoError(t, err)
	require.NoError(t, listed.Start(t.Context()))
	return []*cluster.Node{{Name: name}}, beam.Network{Cookie: c.Cookie(), EPMDPort: c.EPMDPort()}, s
}
