// Command reachable lists the fields and methods of internal types that a program can reach through
// the public API of the module in the current directory, one access path per line. apidiff skips
// internal packages, so .ci/api compares these lists.
package main

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"log"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

const module = "github.com/paxoskv/paxoskv"

var (
	notPublic    = regexp.MustCompile(`/(internal|tests|bench|docs|examples)(/|$)`)
	internalName = regexp.MustCompile(regexp.QuoteMeta(module) + `/internal/[\w/]+\.\w+`)
)

func main() {
	list := exec.Command("go", "list", "-deps", "-export", "-f", `{{if ne .Name "main"}}{{.ImportPath}}={{.Export}}{{end}}`, "./...")
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		log.Fatal(err)
	}
	exports := make(map[string]string)
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), "=")
		exports[path] = file
	}
	packages := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	for path := range exports {
		if !strings.HasPrefix(path, module) || notPublic.MatchString(path) {
			continue
		}
		p, err := packages.Import(path)
		if err != nil {
			log.Fatal(err)
		}
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() {
				walk("."+strings.TrimPrefix(path, module)+"."+name, o.Type(), nil)
			}
		}
	}
}

// walk prints the members of internal types that are reachable from a value of type t. outer has
// the named types on the path, and ends cycles.
func walk(path string, t types.Type, outer []*types.Named) {
	switch t := types.Unalias(t).(type) {
	case interface{ Elem() types.Type }:
		walk(path, t.Elem(), outer)
	case *types.Signature:
		for result := range t.Results().Variables() {
			walk(path, result.Type(), outer)
		}
	case *types.Named:
		if !ours(t.Obj()) || slices.Contains(outer, t) {
			return
		}
		outer = append(outer, t)
		walk(path, t.Underlying(), outer)
		for _, m := range members(t) {
			if internalName.MatchString(t.String()) {
				fmt.Printf("%s.%s: %s\n", path, m.Name(), describe(m.Type()))
			}
			walk(path+"."+m.Name(), m.Type(), outer)
		}
	}
}

func ours(o types.Object) bool { return o.Pkg() != nil && strings.HasPrefix(o.Pkg().Path(), module) }

// members returns the exported fields and methods of t that this module declares.
func members(t *types.Named) (all []types.Object) {
	if s, ok := t.Underlying().(*types.Struct); ok {
		for f := range s.Fields() {
			all = append(all, f)
		}
	}
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		all = append(all, m.Obj())
	}
	return slices.DeleteFunc(all, func(o types.Object) bool { return !o.Exported() || !ours(o) })
}

// describe returns a type without the names that a program cannot depend on: those of parameters
// and of internal types.
func describe(t types.Type) string {
	s, ok := t.(*types.Signature)
	if !ok {
		return internalName.ReplaceAllString(t.String(), "internal")
	}
	list := func(tuple *types.Tuple) (all []string) {
		for v := range tuple.Variables() {
			all = append(all, describe(v.Type()))
		}
		return all
	}
	return fmt.Sprint("func", list(s.Params()), list(s.Results()))
}
