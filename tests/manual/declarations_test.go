package manual_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/markdown"
)

// qualifiedName matches a method, a field, or a declaration with its package.
var qualifiedName = regexp.MustCompile(`^\w+\.[A-Za-z]\w*$`)

// codeMaps are the pages that name files and declarations of the Go code.
var codeMaps = []string{"docs/internals/design.md", "docs/internals/memory.md", "docs/internals/http.md"}

// The functions and fields that the maps of the code name exist.
func TestNamedDeclarationsExist(t *testing.T) {
	declared, all, checked := declarations(t), pages(t), 0
	for _, page := range codeMaps {
		for _, name := range markdown.Code(all[page]) {
			isFile := strings.HasSuffix(name, ".go") || strings.HasSuffix(name, ".json")
			isForeign := strings.HasPrefix(name, "PaxosKV.") || strings.HasPrefix(name, "gen.") // a registered name, or ergo's
			if qualifiedName.MatchString(name) && !isFile && !isForeign {
				checked++
				if !declared[name] {
					t.Errorf("%s names %s, which does not exist", page, name)
				}
			}
		}
	}
	require.Positive(t, checked)
}

// declarations returns the names of the repository's Go code, as package.Name and Type.member.
func declarations(t *testing.T) map[string]bool {
	declared := make(map[string]bool)
	require.NoError(t, fs.WalkDir(os.DirFS(root), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(file) {
			for _, name := range namesOf(file.Name.Name, node) {
				declared[name] = true
			}
		}
		return nil
	}))
	return declared
}

// namesOf returns the qualified names that a function or a type of a package declares.
func namesOf(pkg string, node ast.Node) (names []string) {
	switch d := node.(type) {
	case *ast.FuncDecl:
		if d.Recv != nil {
			pkg = strings.TrimPrefix(types.ExprString(d.Recv.List[0].Type), "*")
		}
		return []string{pkg + "." + d.Name.Name}
	case *ast.TypeSpec:
		names = append(names, pkg+"."+d.Name.Name)
		if s, isStruct := d.Type.(*ast.StructType); isStruct {
			for _, field := range s.Fields.List {
				for _, name := range field.Names {
					names = append(names, d.Name.Name+"."+name.Name)
				}
			}
		}
	}
	return names
}
