package release

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cache"
	"github.com/paxoskv/paxoskv/tests/support/overlay"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/repo"
)

// BuildPackage returns the test program of a package of the working tree, compiled with the
// release, which may be Current. A release sets a build tag such as release05, so that a file which
// needs a later one can exclude itself.
func (r Release) BuildPackage(t *testing.T, pkg string) string {
	t.Helper()
	parts.Long(t)
	args := []string{"test", "-C", r.Source, "./" + pkg, "-c", "-vet=off"}
	if r == Current() {
		return buildCurrent(t, args)
	}
	files, err := os.ReadDir(repo.Path(pkg))
	require.NoError(t, err)
	var added []overlay.Edit
	for _, file := range files {
		path := filepath.Join(pkg, file.Name())
		added = append(added, overlay.Edit{File: path, New: Current().Read(t, path)})
	}
	tag := "release" + strings.ReplaceAll(string(r.Version), ".", "")
	return r.compile(t, append(args, "-tags", tag), added)
}

// buildCurrent runs the go command with an output in the cache, which it links only if that is out
// of date.
func buildCurrent(t *testing.T, args []string) (program string) {
	t.Helper()
	require.NoError(t, cache.Locked(cache.Key("current-program", args...), func(path string) error {
		program = path
		return run(append(append([]string{"go"}, args...), "-ldflags=-w", "-o", path)...)
	}))
	return program
}
