package manual_test

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// A 32-bit program refuses to start a node with a clear error, which requires that it compiles.
// Checking the types from source takes a fraction of the time of a build.
func TestBuildFor32BitSystems(t *testing.T) {
	parts.Long(t)
	list := exec.Command("go", "list", "-deps", "-json=ImportPath,Dir,GoFiles,ImportMap,Module", "./cmd/node", ".", "./app", "./sup")
	list.Dir, list.Env = root, append(os.Environ(), "GOOS=linux", "GOARCH=386", "CGO_ENABLED=0")
	out, err := list.Output()
	require.NoError(t, err)
	fset, checked := token.NewFileSet(), map[string]*types.Package{"unsafe": types.Unsafe}
	for packages := json.NewDecoder(strings.NewReader(string(out))); packages.More(); { // dependencies come first
		var p struct {
			ImportPath, Dir string
			GoFiles         []string
			ImportMap       map[string]string
			Module          struct{ Main bool }
		}
		require.NoError(t, packages.Decode(&p))
		if checked[p.ImportPath] != nil {
			continue
		}
		files := make([]*ast.File, len(p.GoFiles))
		for i, name := range p.GoFiles {
			files[i], err = parser.ParseFile(fset, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			require.NoError(t, err)
		}
		config := types.Config{Sizes: types.SizesFor("gc", "386"), IgnoreFuncBodies: !p.Module.Main, Importer: checkedPackages{checked, p.ImportMap}}
		checked[p.ImportPath], err = config.Check(p.ImportPath, fset, files, nil)
		require.NoError(t, err)
	}
	require.Contains(t, checked, "github.com/paxoskv/paxoskv/cmd/node")
}

// checkedPackages is a types.Importer for packages that have been checked. vendored maps the
// standard library's imports.
type checkedPackages struct {
	checked  map[string]*types.Package
	vendored map[string]string
}

func (i checkedPackages) Import(path string) (*types.Package, error) {
	if actual, ok := i.vendored[path]; ok {
		path = actual
	}
	return i.checked[path], nil
}
