package paxoskv_test

import (
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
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

// picture matches an import edge of the package diagram in docs/design.md.
var picture = regexp.MustCompile(`(?m)^    (\S+) --> (.*)$`)

// The picture of the packages in docs/design.md shows what the code imports, and is also
// a rule: if you add an import that it does not show, you have to change the picture. A
// package that is not in the picture belongs to the one above it. Imports that follow
// from others are left out.
func TestPicture(t *testing.T) {
	page, err := os.ReadFile("docs/design.md")
	require.NoError(t, err)
	drawn := make(map[string][]string)
	named := make(map[string]bool)
	for _, line := range picture.FindAllStringSubmatch(string(page), -1) {
		drawn[line[1]] = strings.Split(line[2], " & ")
		named[line[1]] = true
		for _, to := range drawn[line[1]] {
			named[to] = true
		}
	}
	require.NotEmpty(t, drawn)
	imports := production(t, named)
	for _, from := range slices.Sorted(maps.Keys(imports)) {
		want := direct(imports, from)
		slices.Sort(want)
		slices.Sort(drawn[from])
		if !slices.Equal(want, drawn[from]) && (len(want) > 0 || len(drawn[from]) > 0) {
			line := "no line that begins with " + from
			if len(want) > 0 {
				line = "    " + from + " --> " + strings.Join(want, " & ")
			}
			t.Errorf("the code has changed; if that is right, the picture in docs/design.md needs:\n%s", line)
		}
	}
	for from := range drawn {
		require.Contains(t, imports, from, "docs/design.md draws a package that there is not")
	}
}

// production returns what the packages in the picture import from each other, without
// tests.
func production(t *testing.T, named map[string]bool) map[string]map[string]bool {
	inPicture := func(dir string) string {
		for p := dir; p != "."; p = path.Dir(p) {
			if named[p] {
				return p
			}
		}
		if dir != "." {
			return dir
		}
		return path.Base(module)
	}
	imports := make(map[string]map[string]bool)
	require.NoError(t, filepath.WalkDir(".", func(file string, d fs.DirEntry, err error) error {
		if d.IsDir() && (slices.Contains([]string{"tests", "bench", "examples"}, file) || strings.HasSuffix(file, "test") ||
			strings.HasPrefix(file, ".") && file != ".") {
			return fs.SkipDir
		}
		if !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go") {
			return err
		}
		from := inPicture(filepath.ToSlash(filepath.Dir(file)))
		if imports[from] == nil {
			imports[from] = make(map[string]bool)
		}
		for _, i := range importsOf(t, file) {
			if i != module && !strings.HasPrefix(i, module+"/") {
				continue
			}
			if to := inPicture(path.Clean("./" + strings.TrimPrefix(i, module))); to != from {
				imports[from][to] = true
			}
		}
		return err
	}))
	return imports
}

// direct lists the imports of a package that none of its other imports includes.
func direct(imports map[string]map[string]bool, from string) (to []string) {
	beyond := make(map[string]bool)
	var visit func(p string)
	visit = func(p string) {
		for q := range imports[p] {
			if !beyond[q] {
				beyond[q] = true
				visit(q)
			}
		}
	}
	for p := range imports[from] {
		visit(p)
	}
	for p := range imports[from] {
		if !beyond[p] {
			to = append(to, p)
		}
	}
	return to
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
	internal, err := filepath.Glob("internal/*")
	require.NoError(t, err)
	for i := range internal {
		internal[i] = filepath.Base(internal[i])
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
