// Package release builds the released versions of PaxosKV from the history of the repository, and
// runs tests with them.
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

// Version is the name of a release.
type Version string

// The releases. Neither 0.1 nor 0.2 has capabilities, swaps or the lock queue.
const (
	V01 Version = "0.1"
	V02 Version = "0.2"
	V03 Version = "0.3"
	V04 Version = "0.4"
	V05 Version = "0.5"
	V06 Version = "0.6"
)

// All lists the releases in the order of their commits in .ci/released-earlier and .ci/released.
var All = []Version{V01, V02, V03, V04, V05, V06}

// Between returns the releases from first to last, both included.
func Between(first, last Version) []Version {
	return All[slices.Index(All, first) : slices.Index(All, last)+1]
}

// Since returns a release and all later ones.
func Since(first Version) []Version { return All[slices.Index(All, first):] }

// HasSwaps reports whether a release can store changed values.
func (v Version) HasSwaps() bool { return v != V01 && v != V02 }

// Commit returns the full hash of a release.
func (v Version) Commit(t testing.TB) string {
	t.Helper()
	commits := strings.Fields(Current().Read(t, ".ci/released-earlier") + "\n" + Current().Read(t, ".ci/released"))
	require.Len(t, All, len(commits), "release.All needs a name for each commit in .ci/released-earlier and .ci/released")
	return commits[slices.Index(All, v)]
}

// Release is the source of a release, which tests must not change, and its cmd/node.
type Release struct {
	Version         Version
	Source, Program string
}

// Current returns the source of the working tree. Its program is cluster.Program.
func Current() Release { return Release{Source: repo.Path(".")} }

// Read returns a file of the source. The path is that in the working tree.
func (r Release) Read(t testing.TB, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(r.Source, r.inOwnLayout(path)))
	require.NoError(t, err)
	return string(text)
}

// Build returns a release, and builds it unless the cache has it. It skips the test if this run of
// CI omits the release.
func Build(t *testing.T, v Version) Release {
	t.Helper()
	skipIfOmitted(t, v)
	return BuildInEveryRun(t, v)
}

// BuildInEveryRun is Build for a test that no run of CI may omit.
func BuildInEveryRun(t *testing.T, v Version) Release {
	t.Helper()
	parts.Need(t, parts.History)
	parts.Long(t)
	commit := v.Commit(t)
	key := cache.Key("release", commit, runtime.Version(), runtime.GOOS, runtime.GOARCH)
	dir, err := cache.Dir(key, func(dir string) error { return build(dir, commit) })
	require.NoError(t, err)
	return Release{v, filepath.Join(dir, "source"), filepath.Join(dir, "node-released")}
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

// BuildProgram is BuildTests for a main package. The files may belong to any package, and their
// paths start at the root.
func (r Release) BuildProgram(t *testing.T, pkg string, files ...string) string {
	t.Helper()
	var added []overlay.Edit
	for _, file := range files {
		added = append(added, overlay.Edit{File: file, New: Current().Read(t, file)})
	}
	return r.BuildEdited(t, pkg, added)
}

// BuildEdited is BuildProgram with any edits.
func (r Release) BuildEdited(t *testing.T, pkg string, edits []overlay.Edit) string {
	t.Helper()
	return r.compile(t, []string{"build", "-C", filepath.Join(r.Source, pkg), "-buildvcs=false"}, edits)
}

// compile returns the program that the go command builds with some arguments, and with additional
// files.
func (r Release) compile(t *testing.T, args []string, added []overlay.Edit) string {
	t.Helper()
	added = r.editsInOwnLayout(added)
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
