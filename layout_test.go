package paxoskv_test

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const module = "github.com/paxoskv/paxoskv"

// layers lists the production packages from top to bottom. A directory that is not listed belongs to the
// nearest listed directory above it.
var layers = []string{
	"cmd/node",
	"app", "sup",
	".",
	"actors", "actors/cluster", "actors/proposer", "actors/acceptor", "actors/learner", "actors/monitor",
	"internal/boot",
	"internal/web", "internal/web/page",
	"internal/doctor",
	"internal/server",
	"internal/request",
	"internal/report",
	"internal/bucket",
	"internal/store",
	"internal/peers",
	"internal/disk", "internal/codec",
	"internal/paxos/watch", "internal/paxos/machine", "internal/paxos/membership", "internal/paxos/proposer",
	"internal/paxos/acceptor", "internal/paxos",
	"discover", "dist", "pauseuntil",
	"internal/containers", "internal/cookie", "internal/mtls", "internal/typed", "internal/status", "internal/ergoext",
	"term",
	"internal/termfmt",
}

// layerOf returns the position of a directory in layers, or -1.
func layerOf(dir string) int {
	for !slices.Contains(layers, dir) && strings.Contains(dir, "/") {
		dir = path.Dir(dir)
	}
	return slices.Index(layers, dir)
}

// productionFiles returns the Go files of the module, without tests, test support and examples.
func productionFiles(t *testing.T) (files []string) {
	require.NoError(t, filepath.WalkDir(".", func(file string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case !d.IsDir():
			if strings.HasSuffix(file, ".go") && !strings.HasSuffix(file, "_test.go") {
				files = append(files, filepath.ToSlash(file))
			}
		case slices.Contains([]string{"adapters", "tests", "bench", "examples"}, file), strings.HasSuffix(file, "test"),
			strings.HasPrefix(file, ".") && file != ".":
			return fs.SkipDir
		}
		return nil
	}))
	require.NotEmpty(t, files)
	return files
}

// In particular, nothing in internal/ imports actors, app, sup or the root package.
func TestImportsPointDown(t *testing.T) {
	for _, file := range productionFiles(t) {
		from := layerOf(path.Dir(file))
		require.NotEqual(t, -1, from, "add the package of %s to layers", file)
		for _, i := range importsOf(t, file) {
			if dir, ours := strings.CutPrefix(i+"/", module+"/"); ours && layerOf(path.Clean(dir)) < from {
				t.Errorf("%s imports %s, which is not below it", file, i)
			}
		}
	}
}

// pure lists the standard packages that the core may import. It has no clock (time), randomness, concurrency (sync,
// context) or I/O (log, os). fmt is for String methods and notes.
var pure = []string{"cmp", "container/heap", "encoding/binary", "fmt", "hash/fnv", "iter", "maps", "math", "slices", "strconv", "strings"}

func TestCoreIsPure(t *testing.T) {
	core := regexp.MustCompile(`^internal/(paxos|containers)(/|$)`)
	checked := 0
	for _, file := range productionFiles(t) {
		if !core.MatchString(file) {
			continue
		}
		checked++
		for _, i := range importsOf(t, file) {
			if !core.MatchString(strings.TrimPrefix(i, module+"/")) {
				require.Contains(t, pure, i, file)
			}
		}
	}
	require.Positive(t, checked)
}

func importsOf(t *testing.T, path string) []string {
	f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ImportsOnly)
	require.NoError(t, err)
	var paths []string
	for _, i := range f.Imports {
		p, err := strconv.Unquote(i.Path.Value)
		require.NoError(t, err)
		paths = append(paths, p)
	}
	return paths
}

// The examples only use what any program can use.
func TestExamplesImportNothingInternal(t *testing.T) {
	seen := 0
	require.NoError(t, filepath.WalkDir("examples", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
			seen++
			for _, i := range importsOf(t, path) {
				require.NotContains(t, i, "/internal/", path)
			}
		}
		return err
	}))
	require.Positive(t, seen)
}

// Elections, locks and the like only use what any program can use.
func TestLocksAreBuiltOnTheAPI(t *testing.T) {
	for _, file := range []string{"lock.go", "waitqueue.go", "campaign.go", "once.go", "config.go"} {
		for _, i := range importsOf(t, file) {
			require.NotContains(t, i, "/internal/", file)
		}
	}
}

// The public packages use no type that users cannot name.
func TestNoInternalTypesInTheAPI(t *testing.T) {
	var internal []string
	for _, dir := range layers {
		if strings.HasPrefix(dir, "internal/") {
			internal = append(internal, path.Base(dir))
		}
	}
	named := regexp.MustCompile(`\b(` + strings.Join(internal, "|") + `)\.[A-Z]`)
	for _, dir := range []string{".", "./app", "./sup"} {
		api, err := exec.Command("go", "doc", "-all", dir).Output()
		require.NoError(t, err)
		for line := range strings.Lines(string(api)) {
			if !strings.HasPrefix(line, "type ") {
				line, _, _ = strings.Cut(line, " = ") // a value may come from anywhere
			}
			require.NotRegexp(t, named, line)
		}
	}
}
