package layout_test

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const module = "github.com/paxoskv/paxoskv"

// productionFiles returns the Go files of the module, without tests, test support and examples.
func productionFiles(t *testing.T) (files []string) {
	require.NoError(t, filepath.WalkDir(".", func(file string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case !d.IsDir():
			if strings.HasSuffix(file, ".go") && !strings.HasSuffix(file, "_test.go") {
				files = append(files, filepath.ToSlash(file))
			}
		case slices.Contains([]string{"adapters", "tests", "bench", "docs", "examples"}, file), strings.HasSuffix(file, "test"),
			strings.HasPrefix(file, ".") && file != ".":
			return fs.SkipDir
		}
		return nil
	}))
	require.NotEmpty(t, files)
	return files
}

// pure lists the other packages that the core may import. It has no clock (time), randomness,
// concurrency (sync, context) or I/O (log, os). fmt is for String methods and notes.
var pure = []string{"cmp", "container/heap", "encoding/binary", "fmt", "hash/fnv", "iter", "maps", "math", "slices", "strconv", "strings",
	"unicode/utf8"}

func TestCoreIsPure(t *testing.T) {
	core := regexp.MustCompile(`^internal/(paxos|base/containers)(/|$)`)
	checked := 0
	for _, file := range productionFiles(t) {
		if !core.MatchString(file) {
			continue
		}
		checked++
		for _, i := range importsOf(t, file) {
			if !core.MatchString(strings.TrimPrefix(i, module+"/")) {
				require.Contains(t, pure, i, file)
			}
		}
	}
	require.Positive(t, checked)
}

// coreEffects returns the constructs of a file by which a step could have an effect outside its
// Output, or read a clock. A stored function must be a query: one without a result is a callback,
// and one without a parameter depends on something other than the inputs. The test cannot show that
// a query is pure.
func coreEffects(f *ast.File) (found []string) {
	isQuery := func(t *ast.FuncType) bool { return t.Params.NumFields() > 0 && t.Results.NumFields() > 0 }
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.ChanType, *ast.SendStmt, *ast.SelectStmt:
			found = append(found, "a channel")
		case *ast.GoStmt:
			found = append(found, "a goroutine")
		case *ast.TypeSpec:
			if t, ok := n.Type.(*ast.FuncType); ok && !isQuery(t) {
				found = append(found, "the function type "+n.Name.Name)
			}
		case *ast.TypeAssertExpr:
			if _, ok := n.Type.(*ast.FuncType); ok {
				found = append(found, "a call of a client")
			}
		case *ast.StructType:
			for _, field := range n.Fields.List {
				ast.Inspect(field.Type, func(n ast.Node) bool {
					t, isFunc := n.(*ast.FuncType)
					if isFunc && !isQuery(t) {
						found = append(found, "the stored function "+field.Names[0].Name)
					}
					return !isFunc
				})
			}
		}
		return true
	})
	return found
}

func TestCoreHasNoChannelClockOrCallback(t *testing.T) {
	parse := func(name string, source any) *ast.File {
		f, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
		require.NoError(t, err)
		return f
	}
	var found []string
	for _, file := range productionFiles(t) {
		if strings.HasPrefix(file, "internal/paxos/") {
			for _, effect := range coreEffects(parse(file, nil)) {
				found = append(found, file+" has "+effect)
			}
		}
	}
	// Trace is for tests: coreAPI denies it to production code.
	require.Equal(t, []string{"internal/paxos/machine/node.go has the stored function Trace"}, found)

	for _, planted := range []string{
		"type s struct{ Wake chan struct{} }",
		"type s struct{ Clock func() int64 }",
		"type s struct{ OnLoss func(erased bool) }",
		"type s struct{ probes map[string]func(node string) }",
		"type callback func()",
		"func f(client any) { client.(func())() }",
		"func f() { go f() }",
	} {
		require.NotEmpty(t, coreEffects(parse("planted.go", "package p; "+planted)), planted)
	}
}

func importsOf(t *testing.T, path string) []string {
	f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ImportsOnly)
	require.NoError(t, err)
	var paths []string
	for _, i := range f.Imports {
		p, err := strconv.Unquote(i.Path.Value)
		require.NoError(t, err)
		paths = append(paths, p)
	}
	return paths
}

// The examples only use what any program can use.
func TestExamplesImportNothingInternal(t *testing.T) {
	seen := 0
	require.NoError(t, filepath.WalkDir("examples", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
			seen++
			for _, i := range importsOf(t, path) {
				require.NotContains(t, i, "/internal/", path)
			}
		}
		return err
	}))
	require.Positive(t, seen)
}

// The public packages use no type that users cannot name.
func TestNoInternalTypesInTheAPI(t *testing.T) {
	var internal []string
	for _, dir := range layers {
		if strings.HasPrefix(dir, "internal/") {
			internal = append(internal, path.Base(dir))
		}
	}
	named := regexp.MustCompile(`\b(` + strings.Join(internal, "|") + `)\.[A-Z]`)
	for _, dir := range []string{".", "./app", "./sup", "./entity", "./entity/entitytest"} {
		api, err := exec.Command("go", "doc", "-all", dir).Output()
		require.NoError(t, err)
		for line := range strings.Lines(string(api)) {
			if !strings.HasPrefix(line, "type ") {
				line, _, _ = strings.Cut(line, " = ") // a value may come from anywhere
			}
			require.NotRegexp(t, named, line)
		}
	}
}

// driverDir is the only production package that may change the state machine.
const driverDir = "internal/node/driver"

// access is what a package outside the core may do with a type or function of the core.
type access int

const (
	coreOnly access = iota
	driverOnly
	everywhere
)

// coreAPI lists the types, functions and members of the packages below internal/paxos that other
// production packages may use. Everything else there is for the core and its tests, except
// constants. A member has the access of its type, unless it is listed itself.
var coreAPI = map[string]access{
	"machine.Node": driverOnly, "machine.NewNode": driverOnly, "machine.ForCaller": driverOnly,
	"machine.Node.SetObserver": coreOnly, "machine.Node.Watch": coreOnly, "machine.Node.Trace": coreOnly,
	"observer.Inputs": driverOnly, "observer.Attach": driverOnly, "observer.Options": driverOnly, "observer.SplitReads": driverOnly,
	"watch.Subscriber": driverOnly, "watch.NewSubscriber": driverOnly, "watch.NewSelectionSubscriber": driverOnly,
	"watch.NewAbsenceSubscriber": driverOnly,
	"watch.Subscriber.Latest":    coreOnly, "lockqueue.Waiter": driverOnly,
	"confirm.Holder": driverOnly, "confirm.MakeHolder": driverOnly, "confirm.Target": driverOnly,

	"machine.View": everywhere, "machine.Clocks": everywhere, "machine.ClockView": everywhere,
	"membership.PeerView": everywhere, "membership.Refusal": everywhere, "membership.Relays": everywhere,
	"membership.Unconnected": everywhere, "membership.Decides": everywhere,
	"watch.Event": everywhere, "watch.EventOf": everywhere, "watch.Kind": everywhere, "watch.Selection": everywhere,
	// A restore checks its room by the same bounds as the nodes.
	"capacity.MaxRestoredBytes": everywhere, "capacity.DiskMargin": everywhere,
	// Ordered merges the replies of a listing; it is no part of a node.
	"acceptor.Ordered": everywhere, "acceptor.NewOrdered": everywhere,
}

// Only the driver changes the state machine, and only through its inputs. No other package gets
// hold of a machine.Node, and no package gets hold of one of its components.
func TestOnlyDriverChangesStateMachine(t *testing.T) {
	c := &checker{t: t, fset: token.NewFileSet(), files: map[string][]*ast.File{}, packages: map[string]*types.Package{}}
	for _, file := range productionFiles(t) {
		c.files[path.Dir(file)] = append(c.files[path.Dir(file)], c.parse(file, nil))
	}
	for dir := range c.files {
		_, _ = c.Import(path.Join(module, dir))
	}
	require.Empty(t, c.violations)

	for _, planted := range []struct{ dir, statement, want string }{
		{"internal/store/bucket", "n.Tick(0, nil)", "machine.Node.Tick"},
		{"internal/store/bucket", "observer.Inputs{}.Unsubscribe(0, nil, nil)", "observer.Inputs.Unsubscribe"},
		{driverDir, "_ = n.Member", "membership.Member"},
		{driverDir, "n.Acceptor.Step(0, nil, n.ProposerID(), nil, nil)", "acceptor.Acceptor.Step"},
		{driverDir, "_ = n.State", "machine.Replica.State"}, // promoted from an embedded component
		{driverDir, "watch.NewFeeds(n, nil, nil).Tick(0, nil)", "watch.Feeds.Tick"},
	} {
		source := fmt.Sprintf("package p; import (%q; %q; %q); func f(n *machine.Node) { %s }",
			module+"/internal/paxos/machine", module+"/internal/paxos/watch", module+"/internal/paxos/observer", planted.statement)
		c.violations = nil
		c.check(planted.dir, []*ast.File{c.parse("planted.go", source)})
		require.Contains(t, strings.Join(c.violations, "\n")+"\n", " uses "+planted.want+"\n", planted.statement)
	}
}

// checker type-checks the production packages, and collects their violations of coreAPI. For speed
// it loads no package of another module or of the standard library, and ignores the type errors
// that result.
type checker struct {
	t          *testing.T
	fset       *token.FileSet
	files      map[string][]*ast.File // by directory
	packages   map[string]*types.Package
	violations []string
}

func (c *checker) parse(name string, source any) *ast.File {
	f, err := parser.ParseFile(c.fset, name, source, parser.SkipObjectResolution)
	require.NoError(c.t, err)
	return f
}

// Import implements types.Importer. It checks each package once.
func (c *checker) Import(importPath string) (*types.Package, error) {
	dir, ours := strings.CutPrefix(importPath+"/", module+"/")
	if !ours {
		return nil, errors.ErrUnsupported
	}
	if dir = path.Clean(dir); c.packages[dir] == nil {
		c.packages[dir] = c.check(dir, c.files[dir])
	}
	return c.packages[dir], nil
}

func (c *checker) check(dir string, files []*ast.File) *types.Package {
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}, Selections: map[*ast.SelectorExpr]*types.Selection{}}
	inCore := strings.HasPrefix(dir, "internal/paxos")
	config := types.Config{Importer: c, Error: func(error) {}, IgnoreFuncBodies: inCore}
	pkg, _ := config.Check(path.Join(module, dir), c.fset, files, info)
	if inCore {
		return pkg
	}
	needed := everywhere
	if dir == driverDir {
		needed = driverOnly
	}
	use := func(at ast.Node, o types.Object, member string) {
		if o == nil || o.Pkg() == nil || !strings.HasPrefix(o.Pkg().Path(), module+"/internal/paxos/") {
			return
		}
		if o.Pkg().Name() == "capacity" && dir == driverDir { // it has only arithmetic on sizes
			return
		}
		name := o.Pkg().Name() + "." + o.Name()
		granted, listed := coreAPI[name+member]
		if !listed {
			granted = coreAPI[name]
		}
		if granted < needed {
			c.violations = append(c.violations, fmt.Sprintf("%v uses %s", c.fset.Position(at.Pos()), name+member))
		}
	}
	for id, o := range info.Uses {
		if _, constant := o.(*types.Const); !constant && o.Pkg() != nil && o.Parent() == o.Pkg().Scope() {
			use(id, o, "")
		}
		use(id, typeName(o.Type()), "")
	}
	for expr, selection := range info.Selections {
		owner := selection.Recv()
		if method, ok := selection.Obj().(*types.Func); ok && method.Signature().Recv() != nil {
			owner = method.Signature().Recv().Type() // differs for a promoted method
		}
		use(expr, typeName(owner), "."+expr.Sel.Name)
	}
	return pkg
}

// typeName returns the declaration of a named type or of the named type behind a pointer, or nil.
func typeName(t types.Type) types.Object {
	switch t := types.Unalias(t).(type) {
	case *types.Pointer:
		return typeName(t.Elem())
	case *types.Named:
		return t.Obj()
	}
	return nil
}
