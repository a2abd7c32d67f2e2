package overlay

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/paxoskv/paxoskv/tests/support/repo"
)

// unedited has what the calls of Compile share: the types of the packages that edited ones import,
// by the directory of their module, and the syntax of each package's files, by its directory.
var unedited = struct {
	sync.Mutex
	files     *token.FileSet
	importers map[string]types.Importer
	syntax    map[string]map[string]*ast.File
}{files: token.NewFileSet(), importers: map[string]types.Importer{}, syntax: map[string]map[string]*ast.File{}}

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
	isChecked := make(map[string]bool)
	for _, e := range edits {
		pkg := filepath.Join(dir, filepath.Dir(e.File))
		if filepath.Ext(e.File) != ".go" || strings.HasPrefix(e.File, GoRoot) || isChecked[pkg] {
			continue
		}
		isChecked[pkg] = true
		if err := checkTypes(pkg, edited, unedited.importers[dir]); err != nil {
			return fmt.Errorf("the edit of %s does not compile: %w", e.File, err)
		}
	}
	return nil
}

// checkTypes checks the package in a directory, using the edited copies of its files.
func checkTypes(dir string, edited map[string]string, imports types.Importer) error {
	originals, err := parsePackage(dir)
	if err != nil {
		return err
	}
	parsed := maps.Clone(originals)
	for path, copied := range edited { // an edit may add a file
		if filepath.Dir(path) == dir && filepath.Ext(path) == ".go" && !strings.HasSuffix(path, "_test.go") {
			parsed[path], err = parser.ParseFile(unedited.files, copied, nil, parser.SkipObjectResolution)
			if err != nil {
				return err
			}
		}
	}
	_, err = (&types.Config{Importer: imports}).Check(dir, unedited.files, slices.Collect(maps.Values(parsed)), nil)
	return err
}

// parsePackage returns the unedited files of the package in a directory, by path. It parses them
// only once, because hundreds of mutants edit the same few packages.
func parsePackage(dir string) (map[string]*ast.File, error) {
	if parsed := unedited.syntax[dir]; parsed != nil {
		return parsed, nil
	}
	p, err := build.ImportDir(dir, 0)
	if err != nil {
		return nil, err
	}
	parsed := make(map[string]*ast.File)
	for _, name := range p.GoFiles {
		path := filepath.Join(dir, name)
		parsed[path], err = parser.ParseFile(unedited.files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
	}
	unedited.syntax[dir] = parsed
	return parsed, nil
}
