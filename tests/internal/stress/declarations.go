package main

import (
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// declaration is a function, type, variable or constant at the top level of a test file.
type declaration struct {
	file string
	// code has no comments, and one space for each sequence of white space.
	code string
	// names has the identifiers that it declares, and uses all that it contains.
	names, uses []string
	isTest      bool
}

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)($|[^a-z])`)

// affectedTests returns the tests that have changed, or that use a changed declaration, also
// indirectly. It compares only names, so it may return too many.
func affectedTests(declarations []declaration, isChanged func(declaration) bool) (tests []string) {
	affected := make(map[string]bool)
	for previous := -1; len(affected) > previous; {
		previous = len(affected)
		for _, d := range declarations {
			if isChanged(d) || slices.ContainsFunc(d.uses, func(name string) bool { return name != "_" && affected[name] }) {
				for _, name := range d.names {
					affected[name] = true
				}
			}
		}
	}
	for _, d := range declarations {
		if d.isTest && affected[d.names[0]] {
			tests = append(tests, d.names[0])
		}
	}
	return tests
}

// declarationsIn parses the test files of a directory.
func declarationsIn(dir string) (all []declaration, err error) {
	files, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		declarations, err := parse(filepath.ToSlash(file), nil)
		if err != nil {
			return nil, err
		}
		all = append(all, declarations...)
	}
	return all, nil
}

// parse parses source, or the file if source is nil.
func parse(file string, source any) (declarations []declaration, err error) {
	positions := token.NewFileSet()
	syntax, err := parser.ParseFile(positions, file, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	ast.Inspect(syntax, func(n ast.Node) bool {
		d := declaration{file: file}
		switch n := n.(type) {
		case *ast.FuncDecl:
			d.names = identifiers(n.Name)
			d.isTest = n.Recv == nil && testName.MatchString(n.Name.Name) && n.Name.Name != "TestMain"
		case *ast.TypeSpec:
			d.names = identifiers(n.Name)
		case *ast.ValueSpec:
			for _, name := range n.Names {
				d.names = append(d.names, name.Name)
			}
		default:
			return true
		}
		var code strings.Builder
		_ = printer.Fprint(&code, positions, n) // it supports these nodes, and a Builder cannot fail
		d.code, d.uses = strings.Join(strings.Fields(code.String()), " "), identifiers(n)
		declarations = append(declarations, d)
		return false
	})
	return declarations, nil
}

func identifiers(root ast.Node) (names []string) {
	for n := range ast.Preorder(root) {
		if identifier, ok := n.(*ast.Ident); ok {
			names = append(names, identifier.Name)
		}
	}
	return names
}
