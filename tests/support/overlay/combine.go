package overlay

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// SelectEnv is the environment variable that selects one of the mutants in a combined program.
// It lacks the prefix of the other variables, because it must reach the nodes that a test starts.
const SelectEnv = "SELECTED_MUTANT"

// Combine returns edits that put many mutants into one program, so that they are compiled once
// (mutant schemata). Each function that a mutant changes is copied, and its name goes to a function
// that calls the copy of the mutant whose name is in SelectEnv, or else the original.
//
// A mutant that changes anything but function bodies cannot be combined. included has the names of
// the others.
func Combine(dir string, mutants map[string][]Edit) (combined []Edit, included map[string]bool, err error) {
	files, included := map[string]*sourceFile{}, map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(mutants)) {
		included[name], err = include(files, dir, name, mutants[name])
		if err != nil {
			return nil, nil, fmt.Errorf("mutant %q: %w", name, err)
		}
	}
	for path, f := range files {
		selector := fmt.Sprintf("package %s\n\nimport \"os\"\n\nvar selectedMutant = os.Getenv(%q)\n", f.syntax.Name, SelectEnv)
		combined = append(combined,
			Edit{File: path, New: f.combined()},
			Edit{File: filepath.Join(filepath.Dir(path), "selectedmutant.go"), New: selector})
	}
	return combined, included, nil
}

// include adds the functions that a mutant changes to files, and reports whether the mutant can be
// combined.
func include(files map[string]*sourceFile, dir, name string, edits []Edit) (bool, error) {
	if slices.ContainsFunc(edits, func(e Edit) bool { return e.Old == "" }) {
		return false, nil
	}
	edited, err := apply(dir, edits)
	if err != nil {
		return false, err
	}
	changed := map[*function]string{}
	for path, text := range edited {
		if files[path] == nil {
			source, err := os.ReadFile(path)
			if err != nil {
				return false, err
			}
			files[path], err = parse(path, string(source))
			if err != nil {
				return false, err
			}
		}
		mutated, err := parse(path, text)
		if err != nil {
			return false, err
		}
		if !slices.Equal(files[path].outline, mutated.outline) {
			return false, nil
		}
		for i, original := range files[path].functions {
			if body := mutated.functions[i].body; body != original.body {
				changed[original] = body
			}
		}
	}
	for original, body := range changed {
		original.variants = append(original.variants, variant{name, body})
	}
	return true, nil
}

// A sourceFile is a Go file, with the mutants' variants of its functions.
type sourceFile struct {
	text      string
	syntax    *ast.File
	outline   []string // the text of each declaration, without the bodies of functions
	functions []*function
}

// A function is one that can be copied under another name.
type function struct {
	*ast.FuncDecl
	body     string
	variants []variant
}

// A variant is the body that a function has in a mutant.
type variant struct{ mutant, body string }

func parse(path, text string) (*sourceFile, error) {
	syntax, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	f := &sourceFile{text: text, syntax: syntax}
	for _, d := range syntax.Decls {
		end := d.End()
		if fn, ok := d.(*ast.FuncDecl); ok && fn.Body != nil && fn.Name.Name != "init" && fn.Type.TypeParams == nil {
			end = fn.Body.Pos()
			f.functions = append(f.functions, &function{FuncDecl: fn, body: f.source(fn.Body)})
		}
		f.outline = append(f.outline, f.between(d.Pos(), end))
	}
	return f, nil
}

func (f *sourceFile) source(n ast.Node) string { return f.between(n.Pos(), n.End()) }

func (f *sourceFile) between(from, to token.Pos) string {
	return f.text[from-f.syntax.FileStart : to-f.syntax.FileStart]
}

// combined returns the file with the mutants. The original functions are only renamed, so they keep
// their line numbers.
func (f *sourceFile) combined() string {
	var originals, added strings.Builder
	from := f.syntax.FileStart
	for _, fn := range f.functions {
		if len(fn.variants) == 0 {
			continue
		}
		originals.WriteString(f.between(from, fn.Name.End()) + "Original")
		from = fn.Name.End()
		for i, v := range fn.variants {
			fmt.Fprintf(&added, "\n%sMutant%d%s%s\n", f.between(fn.Pos(), fn.Name.End()), i, f.between(fn.Name.End(), fn.Body.Pos()), v.body)
		}
		added.WriteString(f.dispatcher(fn))
	}
	return originals.String() + f.between(from, f.syntax.FileEnd) + added.String()
}

// dispatcher returns the function that calls the selected variant of fn.
func (f *sourceFile) dispatcher(fn *function) string {
	var parameters, arguments []string
	for _, field := range fn.Type.Params.List {
		for range max(len(field.Names), 1) {
			name := fmt.Sprintf("argument%d", len(parameters))
			parameters = append(parameters, name+" "+f.source(field.Type))
			if _, variadic := field.Type.(*ast.Ellipsis); variadic {
				name += "..."
			}
			arguments = append(arguments, name)
		}
	}
	receiver, callee, results := "", fn.Name.Name, ""
	if fn.Recv != nil {
		receiver, callee = "(receiver "+f.source(fn.Recv.List[0].Type)+") ", "receiver."+callee
	}
	if fn.Type.Results != nil {
		results, callee = f.source(fn.Type.Results), "return "+callee
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\nfunc %s%s(%s) %s {\n", receiver, fn.Name, strings.Join(parameters, ", "), results)
	b.WriteString("switch selectedMutant {\n")
	for i, v := range fn.variants {
		fmt.Fprintf(&b, "case %q:\n%sMutant%d(%s)\n", v.mutant, callee, i, strings.Join(arguments, ", "))
	}
	fmt.Fprintf(&b, "default:\n%sOriginal(%s)\n}\n}\n", callee, strings.Join(arguments, ", "))
	return b.String()
}
