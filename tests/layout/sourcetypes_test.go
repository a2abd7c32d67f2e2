package layout_test

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// sourceTree has the type information of all packages below a directory, including nested modules.
//
// It is computed from their source alone, so it needs no compilation and no downloads. An import
// from outside the tree fails. The type checker then still resolves each identifier that does not
// depend on that import.
type sourceTree struct {
	fset *token.FileSet
	// packages are by import path.
	packages map[string]*sourcePackage
}

type sourcePackage struct {
	// dir is relative to the root of the tree.
	dir string
	// files are the production code, and the others the tests in the package and beside it.
	files, innerTests, outerTests []*ast.File
	// declared has the declarations of files. It is nil until the package is imported.
	declared *types.Package
}

// parseTree reads the packages below root, whose import path is importPath.
func parseTree(t *testing.T, root, importPath string) *sourceTree {
	tree := &sourceTree{fset: token.NewFileSet(), packages: make(map[string]*sourcePackage)}
	require.NoError(t, filepath.WalkDir(root, func(dir string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return err
		}
		if dir != root && (d.Name() == "testdata" || strings.HasPrefix(d.Name(), ".")) {
			return fs.SkipDir
		}
		listed, err := build.ImportDir(dir, 0)
		if _, isEmpty := err.(*build.NoGoError); isEmpty {
			return nil
		}
		require.NoError(t, err)
		relative, err := filepath.Rel(root, dir)
		p := &sourcePackage{dir: filepath.ToSlash(relative), files: tree.parse(t, dir, listed.GoFiles),
			innerTests: tree.parse(t, dir, listed.TestGoFiles), outerTests: tree.parse(t, dir, listed.XTestGoFiles)}
		tree.packages[path.Join(importPath, p.dir)] = p
		return err
	}))
	return tree
}

func (s *sourceTree) parse(t *testing.T, dir string, names []string) (files []*ast.File) {
	for _, name := range names {
		file, err := parser.ParseFile(s.fset, filepath.Join(dir, name), nil, parser.ParseComments|parser.SkipObjectResolution)
		require.NoError(t, err)
		files = append(files, file)
	}
	return files
}

// Import implements types.Importer.
func (s *sourceTree) Import(importPath string) (*types.Package, error) {
	p := s.packages[importPath]
	if p == nil {
		return nil, fmt.Errorf("%s is outside the tree", importPath)
	}
	if p.declared == nil {
		p.declared = s.check(importPath, p.files, nil)
	}
	return p.declared, nil
}

// check resolves the identifiers of some files into info. If that is nil, it checks only the
// declarations.
func (s *sourceTree) check(importPath string, files []*ast.File, info *types.Info) *types.Package {
	config := types.Config{Importer: s, IgnoreFuncBodies: info == nil, Error: func(error) {}}
	checked, _ := config.Check(importPath, s.fset, files, info) // the failed imports are errors
	return checked
}

// eachTestFile calls visit with each test file, and with each file below the directory tests. The
// objects of a package's inner tests differ from the imported ones, but have the same positions.
func (s *sourceTree) eachTestFile(visit func(*ast.File, *types.Info)) {
	for importPath, p := range s.packages {
		info := &types.Info{Uses: make(map[*ast.Ident]types.Object)}
		inner := p.innerTests
		if strings.HasPrefix(p.dir, "tests/") {
			inner = slices.Concat(p.files, inner)
		}
		if len(inner) > 0 {
			s.check(importPath, slices.Concat(p.files, p.innerTests), info)
		}
		s.check(importPath+"_test", p.outerTests, info)
		for _, file := range slices.Concat(inner, p.outerTests) {
			visit(file, info)
		}
	}
}
