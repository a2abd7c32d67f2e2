package manual_test

import (
	"errors"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/markdown"
	"github.com/paxoskv/paxoskv/tests/support/repo"
)

// around is what the Go on the pages may take for granted. What it declares and does not
// use is no fault, so it may also import more than a page needs.
const around = `package page

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ergo-services/ergo"
	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/discover"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/term"
)

type scheduler struct{ gen.Server }

var (
	ctx  context.Context
	kv, store *paxoskv.Store
	name string
	self etf.Pid
	n    node.Node
	err  error

	counters *entity.Type[int]
	add      entity.Method[int, int]

	others  []string
	migrate func(context.Context) error
	lead, work func(context.Context, uint64) error
)

`

// declares says that a piece of Go is not the inside of a function.
var declares = regexp.MustCompile(`(?m)^(func|type) `)

// The Go on the pages compiles.
func TestGoExamplesCompile(t *testing.T) {
	imports := repo.Exports(t, ".", "./app", "./discover", "./dist", "./entity", "./entity/entitytest", "./paxoskvtest", "./sup", "os/signal")
	files := token.NewFileSet()
	packages := importer.ForCompiler(files, "gc", imports)
	all := blocks(t, "go")
	for _, task := range append(textTasks(t), termTasks(t)...) {
		all = append(all, block{"the tables of tasks", strings.Join(markdown.Code(task["Go"]), "\n")})
	}
	for _, b := range all {
		if b.page == "adapters/README.md" {
			continue // other modules; see TestAdapterExamplesComeFromPackageDocs
		}
		if b.page == "README.md" {
			continue // see TestReadmeExamplesAreOneProgram
		}
		if b.page == "docs/guides/supervisors.md" {
			continue // see TestGuideQuotesExample in examples/fleet
		}
		if isOfInventory(b) || isOfBank(b) {
			continue // see TestErgoGuideQuotesInventory and TestBankBehavesAsGuidesDescribe
		}
		code := around + "func _() error {\n" + b.code + "\nreturn nil\n}\n"
		if strings.HasPrefix(b.code, "package ") {
			code = b.code
		} else if declares.MatchString(b.code) {
			code = around + b.code
		}
		f, err := parser.ParseFile(files, b.page, code, 0)
		require.NoError(t, err, "%s:\n%s", b.page, b.code)
		config := types.Config{Importer: packages, Error: func(err error) {
			if fault := new(types.Error); !errors.As(err, fault) || !fault.Soft {
				t.Errorf("%s: %v, in\n%s", b.page, err, b.code)
			}
		}}
		_, _ = config.Check("page", files, []*ast.File{f}, nil) // Error has been told
	}
}
