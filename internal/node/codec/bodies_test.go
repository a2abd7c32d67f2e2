package codec_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// untagged has one message of each type that uses the tag of another type.
var untagged = []paxos.Body{paxos.Heartbeat{}, paxos.HeartbeatReply{}, paxos.Links{}}

// bodies has one message for each tag.
var bodies = []paxos.Body{
	paxos.Prepare{}, paxos.Accept{}, paxos.Query{}, paxos.Inspect{}, paxos.Collect{}, paxos.Chosen{},
	paxos.Promise{}, paxos.Accepted{}, paxos.Nack{}, paxos.Answer{}, paxos.Inspected{},
	paxos.PermitRequest{}, paxos.PermitGrant{}, paxos.PermitDone{},
	paxos.Hello{}, paxos.ConfigPrepare{}, paxos.ConfigPromise{}, paxos.ConfigNack{},
	paxos.ConfigAccept{}, paxos.ConfigAccepted{}, paxos.ConfigChosen{}, paxos.ConfigRequest{},
	paxos.MergeRequest{}, paxos.MergeState{}, paxos.InventoryRequest{}, paxos.Inventory{},
	paxos.Progress{}, paxos.Marks{},
	paxos.Confirm{}, paxos.Confirmed{},
	paxos.Commit{},
	paxos.Waiting{}, paxos.Proceed{}, paxos.Contended{},
	paxos.Leave{}, paxos.LeaveReply{},
	paxos.PrefixRequest{}, paxos.RangeRequest{}, paxos.Range{},
	paxos.Survey{}, paxos.Surveyed{},
	paxos.Space{},
	paxos.CountRequest{}, paxos.Counted{},
	paxos.Holdings{}, paxos.SummaryRequest{}, paxos.Summary{}, paxos.DifferenceRequest{}, paxos.Difference{}, paxos.Fetch{}, paxos.Fetched{},
	paxos.ValueRequest{}, paxos.ValueReply{}, paxos.IntactRequest{}, paxos.Intact{},
	paxos.VacancyRequest{}, paxos.Dispensable{}, paxos.Forecast{},
}

// TestBodiesListsEveryMessageType compares the lists above, which the other tests use, with the
// types that have a method body in the source of package paxos.
func TestBodiesListsEveryMessageType(t *testing.T) {
	var listed []string
	for _, b := range slices.Concat(bodies, untagged) {
		listed = append(listed, reflect.TypeOf(b).Name())
	}
	require.ElementsMatch(t, bodiesInSource(t), listed)
}

func bodiesInSource(t *testing.T) []string {
	files, err := filepath.Glob(filepath.Join("..", "..", "paxos", "*.go"))
	require.NoError(t, err)
	require.NotEmpty(t, files)
	var names []string
	for _, file := range files {
		f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for _, d := range f.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok && fn.Recv != nil && fn.Name.Name == "body" {
				receiver, ok := fn.Recv.List[0].Type.(*ast.Ident)
				require.True(t, ok, "a body by pointer has no form")
				names = append(names, receiver.Name)
			}
		}
	}
	return names
}
