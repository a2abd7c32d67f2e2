package manual_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/internal/base/typed"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/markdown"
)

// The tables of options have exactly the flags of a node with their variables, the options of
// Start, and the fields of sup.Options.
func TestOptionsTableMatchesCode(t *testing.T) {
	var flags, options, fields []string
	for _, row := range markdown.Tables(t, "Options", markdown.Read(t, root+"/docs/reference/options.md")) {
		var variables []string
		for _, flag := range markdown.Code(row["Flag"]) {
			flags, variables = append(flags, flag), append(variables, config.EnvOf(strings.TrimPrefix(flag, "--")))
		}
		require.Equal(t, variables, markdown.Code(row["Variable"]))
		options = append(options, markdown.Code(row["`Start` option"])...)
		fields = append(fields, markdown.Code(row["`sup.Options`"])...)
	}
	require.ElementsMatch(t, nodeFlags(t), append(flags, "--help", "--version"))
	require.ElementsMatch(t, startOptions(t), options)
	var want []string
	for _, f := range reflect.VisibleFields(reflect.TypeFor[sup.Options]()) {
		want = append(want, f.Name)
	}
	require.ElementsMatch(t, want, fields)
}

// nodeFlags returns the flags that paxoskv --help lists.
func nodeFlags(t *testing.T) (flags []string) {
	help, err := exec.Command(cluster.Program(t), "--help").Output()
	require.NoError(t, err)
	for _, match := range regexp.MustCompile(`(?m)^  (?:-\w,|   ) (--[\w-]+)`).FindAllSubmatch(help, -1) {
		flags = append(flags, string(match[1]))
	}
	return flags
}

// startOptions returns the exported functions of package paxoskv that return a StartOption, and the
// exported types that implement it.
func startOptions(t *testing.T) (names []string) {
	paths, err := filepath.Glob(filepath.Join(root, "*.go"))
	require.NoError(t, err)
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		require.NoError(t, err)
		for _, declaration := range file.Decls {
			name := ""
			switch f, ok := declaration.(*ast.FuncDecl); {
			case !ok:
			case f.Recv != nil && f.Name.Name == "start":
				name = types.ExprString(f.Recv.List[0].Type)
			case f.Type.Results.NumFields() == 1 && types.ExprString(f.Type.Results.List[0].Type) == "StartOption":
				name = f.Name.Name
			}
			if token.IsExported(name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// The table of configurable limits has each limit, with its default.
func TestLimitsTableMatchesDefaults(t *testing.T) {
	rows := markdown.Read(t, root+"/docs/reference/limits.md").Table("Configurable limits")
	defaults := reflect.ValueOf(driver.DefaultLimits)
	require.Len(t, rows, defaults.NumField())
	for i, f := range reflect.VisibleFields(defaults.Type()) {
		require.Equal(t, strings.ToLower(f.Name), strings.ReplaceAll(markdown.Code(rows[i]["Limit"])[0], "-", ""))
		if defaults.Field(i).IsZero() {
			require.Equal(t, "none", rows[i]["Default"], f.Name)
			continue
		}
		size, err := typed.Size(rows[i]["Default"])
		require.NoError(t, err)
		require.EqualValues(t, defaults.Field(i).Int(), size, f.Name)
	}
}
