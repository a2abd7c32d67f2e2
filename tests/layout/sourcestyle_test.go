package layout_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

// sourceFiles returns the files of the repository, without hidden directories other than those of
// CI, and without build output.
func sourceFiles(t *testing.T) (files []string) {
	require.NoError(t, filepath.WalkDir(".", func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.Type().IsRegular() {
			files = append(files, filepath.ToSlash(file))
		}
		hidden := strings.HasPrefix(d.Name(), ".") && file != "." && file != ".ci" && file != ".github"
		if d.IsDir() && (hidden || file == "bin" || d.Name() == "_build") {
			return fs.SkipDir
		}
		return nil
	}))
	require.Contains(t, files, "Makefile")
	return files
}

// A reader who scans conditions misses a change of state before the semicolon. So a header may only
// set variables.
func TestHeadersHaveNoSideEffects(t *testing.T) {
	checked := 0
	for _, file := range sourceFiles(t) {
		if strings.HasSuffix(file, ".go") {
			checked++
			for _, at := range headersWithEffects(t, file, nil) {
				t.Errorf("%v: give this statement its own line, before the if or switch", at)
			}
		}
	}
	require.Positive(t, checked)

	for header, want := range map[string]int{
		"if w.deferred = false; w.gone":     1,
		"if x, m[k] = f(); x":               1,
		"if *p = 1; x":                      1,
		"if n++; x":                         1,
		"if n += 2; x":                      1,
		"if c <- 1; x":                      1,
		"if x {} else if f(); x":            1,
		"switch f(); x":                     1,
		"switch w.n--; v := x.(type)":       1,
		"if err := f(); err != nil":         0,
		"if _, err = f(); err != nil":       0,
		"switch v := f(); v := v.(type)":    0,
		"if v, ok := m[w.key]; ok && f(v) ": 0,
	} {
		require.Len(t, headersWithEffects(t, "planted.go", "package p; func f() { "+header+" {} }"), want, header)
	}
}

// headersWithEffects parses source, or the file if source is nil.
func headersWithEffects(t *testing.T, file string, source any) (found []token.Position) {
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, file, source, parser.SkipObjectResolution)
	require.NoError(t, err)
	for n := range ast.Preorder(f) {
		var init ast.Stmt
		switch n := n.(type) {
		case *ast.IfStmt:
			init = n.Init
		case *ast.SwitchStmt:
			init = n.Init
		case *ast.TypeSwitchStmt:
			init = n.Init
		}
		if init != nil && !onlySetsVariables(init) {
			found = append(found, fset.Position(init.Pos()))
		}
	}
	return found
}

func onlySetsVariables(s ast.Stmt) bool {
	a, ok := s.(*ast.AssignStmt)
	if !ok || a.Tok != token.DEFINE && a.Tok != token.ASSIGN {
		return false
	}
	for _, target := range a.Lhs {
		if _, variable := target.(*ast.Ident); !variable {
			return false
		}
	}
	return true
}

// A comment on lines of its own fits 100 columns, unless a line has only one word, such as a URL.
func TestCommentsFitTheirColumns(t *testing.T) {
	checked := 0
	for _, file := range sourceFiles(t) {
		if strings.HasSuffix(file, ".go") {
			checked++
			source, err := os.ReadFile(file)
			require.NoError(t, err)
			for _, line := range longCommentLines(string(source)) {
				t.Errorf("%s:%d: wrap this comment at 100 columns; a tab counts as four", file, line)
			}
		}
	}
	require.Positive(t, checked)

	fitting := "\t// " + strings.Repeat("µ ", 46) + "x"
	require.Equal(t, []int{2}, longCommentLines(fitting+"\n"+fitting+"x\n// "+strings.Repeat("x", 100)))
}

// longCommentLines returns the numbers of the lines that are a comment and too long.
func longCommentLines(source string) (numbers []int) {
	for i, line := range strings.Split(source, "\n") {
		text, isComment := strings.CutPrefix(strings.TrimLeft(line, "\t"), "//")
		isDirective := strings.HasPrefix(text, "go:") || strings.HasPrefix(text, "lint:")
		columns := utf8.RuneCountInString(strings.ReplaceAll(line, "\t", "    "))
		if isComment && !isDirective && columns > 100 && len(strings.Fields(text)) > 1 {
			numbers = append(numbers, i+1)
		}
	}
	return numbers
}

// A hash has no order, so the source and the manual use the names of the releases. One table maps
// them to their commits.
func TestReleasesAreNamedNotHashed(t *testing.T) {
	const table = "CHANGELOG.md"
	read := func(file string) string {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		return string(text)
	}
	rows := regexp.MustCompile("(?m)^\\| \\d+\\.\\d+ \\| `([0-9a-f]{7,})` \\|").FindAllStringSubmatch(read(table), -1)
	require.NotEmpty(t, rows, "%s needs one row for each release, oldest first", table)
	last := rows[len(rows)-1]
	require.True(t, strings.HasPrefix(read(".ci/released"), last[1]), "%s is not the commit in .ci/released", last[0])
	for _, file := range sourceFiles(t) {
		// Only text counts: a pseudo-version in go.mod ends with a hash, and a binary records its
		// commit.
		if !slices.Contains([]string{".go", ".md", ".erl", ".ex", ".exs", ".yml", ".yaml", ".json", ".js"}, path.Ext(file)) {
			continue
		}
		text := read(file)
		for _, row := range rows {
			commit := row[1]
			if file == table {
				text = strings.Replace(text, row[0], "", 1)
			}
			if strings.Contains(text, commit[:7]) {
				t.Errorf("%s has the hash %s; write the name of that release, as in %s", file, commit[:7], table)
			}
		}
	}
}
