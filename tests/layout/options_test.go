package layout_test

import (
	"go/ast"
	"go/doc"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEveryPublicOptionIsTested(t *testing.T) {
	t.Parallel()
	all, untested := findUntestedOptions(parseTree(t, ".", module))
	require.Subset(t, all, []string{"paxoskv.HTTPWriteToken", "paxoskv.Limits.Key", "entity.At", "entity.Kind.Idle", "sup.Options.Size"})
	require.Empty(t, untested, "no test uses these options: add one for each that shows its effect")
}

// The library in testdata has each form of an option, once with a use and once without.
func TestUntestedOptionsAreFound(t *testing.T) {
	all, untested := findUntestedOptions(parseTree(t, "tests/layout/testdata/options", "example.test/library"))
	require.Equal(t, []string{
		"adapter.Untested", "adapter.UntestedVariable", "library.Config.OnlyRead", "library.Limits.Untested", "library.Nested.Untested",
		"library.OnlyCompiled", "library.OnlyInLibrary", "library.Server.Untested", "library.Untested",
	}, untested)
	require.ElementsMatch(t, append([]string{
		"adapter.Tested", "library.Config.Nested", "library.InExample", "library.Limits.Tested", "library.Nested.Assigned",
		"library.Server.Tested", "library.Tested",
	}, untested...), all)
}

// findUntestedOptions returns the sorted names of all options, and of those that no test uses.
func findUntestedOptions(tree *sourceTree) (all, untested []string) {
	options := apiOf(tree).options()
	all = slices.Sorted(maps.Values(options))
	tree.eachTestFile(func(file *ast.File, info *types.Info) {
		for _, used := range usesIn(file, info) {
			delete(options, used)
		}
	})
	return all, slices.Sorted(maps.Values(options))
}

// usesIn returns the declarations of the fields that a file sets, and of the other objects that it
// names. It skips the examples without an output, which are only compiled.
func usesIn(file *ast.File, info *types.Info) (used []token.Pos) {
	add := func(e ast.Expr, isSet bool) {
		if selector, isSelector := e.(*ast.SelectorExpr); isSelector {
			e = selector.Sel
		}
		id, _ := e.(*ast.Ident)
		o := info.Uses[id]
		if v, isVariable := o.(*types.Var); o != nil && (isSet || !isVariable || !v.IsField()) {
			used = append(used, o.Pos())
		}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			return !isCompiledOnly(n, file)
		case *ast.Ident:
			add(n, false)
		case *ast.KeyValueExpr:
			add(n.Key, true)
		case *ast.AssignStmt:
			for _, target := range n.Lhs {
				for selector, ok := target.(*ast.SelectorExpr); ok; selector, ok = selector.X.(*ast.SelectorExpr) {
					add(selector, true)
				}
			}
		}
		return true
	})
	return used
}

func isCompiledOnly(f *ast.FuncDecl, file *ast.File) bool {
	name, isExample := strings.CutPrefix(f.Name.Name, "Example")
	return isExample && !slices.ContainsFunc(doc.Examples(file), func(e *doc.Example) bool {
		return e.Name == name && (e.Output != "" || e.EmptyOutput)
	})
}
