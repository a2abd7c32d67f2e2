package overlay

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strings"
	"sync"

	"github.com/paxoskv/paxoskv/tests/support/repo"
)

// unedited has the types of the packages that edited ones import, by the directory of their module.
var unedited = struct {
	sync.Mutex
	files     *token.FileSet
	importers map[string]types.Importer
}{files: token.NewFileSet(), importers: make(map[string]types.Importer)}

// Compile applies edits, and checks the types of the packages of dir whose Go files they change,
// each against the unedited others. That takes a fraction of the time of a build.
func Compile(temp, dir string, edits []Edit) error {
	list, err := Write(temp, dir, edits)
	if err != nil {
		return err
	}
	edited, err := Read(list)
	if err != nil {
		return err
	}
	dir, err = filepath.Abs(dir)
	if err != nil {
		return err
	}
	unedited.Lock()
	defer unedited.Unlock()
	if unedited.importers[dir] == nil {
		exports, err := repo.ExportsIn(dir, "./...")
		if err != nil {
			return err
		}
		unedited.importers[dir] = importer.ForCompiler(unedited.files, "gc", exports)
	}
	for _, e := range edits {
		if filepath.Ext(e.File) != ".go" || strings.HasPrefix(e.File, GoRoot) {
			continue
		}
		if err := checkTypes(filepath.Join(dir, filepath.Dir(e.File)), edited, unedited.importers[dir]); err != nil {
			return fmt.Errorf("the edit of %s does not compile: %w", e.File, err)
		}
	}
	return nil
}

// checkTypes checks the package in a directory, using the edited copies of its files.
func checkTypes(dir string, edited map[string]string, imports types.Importer) error {
	p, err := build.ImportDir(dir, 0)
	if err != nil {
		return err
	}
	paths := make(map[string]bool)
	for _, name := range p.GoFiles {
		paths[filepath.Join(dir, name)] = true
	}
	for path := range edited { // an edit may add a file
		if filepath.Dir(path) == dir && filepath.Ext(path) == ".go" && !strings.HasSuffix(path, "_test.go") {
			paths[path] = true
		}
	}
	var parsed []*ast.File
	for path := range paths {
		f, err := parser.ParseFile(unedited.files, cmp.Or(edited[path], path), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		parsed = append(parsed, f)
	}
	_, err = (&types.Config{Importer: imports}).Check(dir, unedited.files, parsed, nil)
	return err
}
