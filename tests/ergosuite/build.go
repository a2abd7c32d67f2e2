package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const (
	ergoModule = "github.com/ergo-services/ergo"
	ownPackage = "github.com/paxoskv/paxoskv/tests/ergosuite"
)

// test is one of ergo's tests that start several nodes.
type test struct {
	name      string
	usesProxy bool
	// callsExit is set if the test calls Process.Exit. In ergo, that call panics if the process
	// terminates on another CPU before it returns, on any network stack.
	callsExit bool
}

// buildSuite compiles ergo's tests into dir, with package starter in the place of package ergo. The
// sources exist only in an overlay, as a package of this module, because the go command does not
// overlay the module cache.
func buildSuite(dir string) (binary string, tests []test, err error) {
	dirs, err := goCommand("list", "-f", "{{.Dir}}", ergoModule, ownPackage)
	if err != nil {
		return "", nil, err
	}
	ergoDir, ownDir, _ := strings.Cut(strings.TrimSpace(dirs), "\n")
	upstream, err := build.ImportDir(filepath.Join(ergoDir, "tests"), 0)
	if err != nil {
		return "", nil, err
	}
	replace, functions := map[string]string{}, map[string]*ast.FuncDecl{}
	for _, name := range upstream.TestGoFiles {
		source, err := os.ReadFile(filepath.Join(upstream.Dir, name))
		if err != nil {
			return "", nil, err
		}
		source = bytes.Replace(source, []byte(`"`+ergoModule+`"`), []byte(`ergo "`+ownPackage+`/starter"`), 1)
		file, err := parser.ParseFile(token.NewFileSet(), name, source, 0)
		if err != nil {
			return "", nil, err
		}
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Recv == nil {
				functions[f.Name.Name] = f
			}
		}
		replace[filepath.Join(ownDir, "upstream", name)] = filepath.Join(dir, name)
		if err := os.WriteFile(filepath.Join(dir, name), source, 0o644); err != nil {
			return "", nil, err
		}
	}
	overlay, binary := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "upstream.test")
	list, _ := json.Marshal(map[string]any{"Replace": replace})
	if err := os.WriteFile(overlay, list, 0o644); err != nil {
		return "", nil, err
	}
	_, err = goCommand("test", "-c", "-vet=off", "-ldflags=-w", "-overlay", overlay, "-o", binary, ownPackage+"/upstream")
	return binary, multiNodeTests(functions), err
}

func goCommand(args ...string) (string, error) {
	cmd := exec.Command("go", args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w", args[0], err)
	}
	return string(out), nil
}

// multiNodeTests returns the tests that start a node more than once, or call a function that starts
// nodes in a loop.
func multiNodeTests(functions map[string]*ast.FuncDecl) (tests []test) {
	for name, f := range functions {
		if !strings.HasPrefix(name, "Test") {
			continue
		}
		starts, t := countStarts(f), test{name: name}
		ast.Inspect(f, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.SelectorExpr:
				t.usesProxy = t.usesProxy || n.Sel.Name == "Proxy" || n.Sel.Name == "AddProxyRoute"
				t.callsExit = t.callsExit || n.Sel.Name == "Exit"
			case *ast.CallExpr:
				if helper, ok := n.Fun.(*ast.Ident); ok && functions[helper.Name] != nil {
					starts += countStarts(functions[helper.Name])
				}
			}
			return true
		})
		if starts > 1 {
			tests = append(tests, t)
		}
	}
	slices.SortFunc(tests, func(a, b test) int { return strings.Compare(a.name, b.name) })
	return tests
}

// countStarts counts the calls of a start function in a syntax tree. One in a range loop counts
// twice.
func countStarts(tree ast.Node) (starts int) {
	ast.Inspect(tree, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.RangeStmt:
			starts += countStarts(n.Body)
		case *ast.SelectorExpr:
			if strings.HasPrefix(n.Sel.Name, "StartNode") {
				starts++
			}
		}
		return true
	})
	return starts
}
