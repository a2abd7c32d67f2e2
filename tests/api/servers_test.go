package api_test

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/repo"
)

// coveredBy names the method of Servers for each request type that has none of its own name.
var coveredBy = map[string]string{
	"Lost": "WatchLoss", "TimeLeft": "WatchLoss", "ClusterInfo": "Cluster", "ClusterSize": "Cluster", "Nodes": "Cluster", "NodesAndClusterSize": "Cluster",
	"Quorum": "Cluster", "Ping": "Cluster",
}

// notForActors lists the request types that only nodes and tools send.
var notForActors = []string{"NotifyStop", "StopStatus",
	"Generation", "BallotClock", // the Erlang client's retries on another node
	"QuorumTime", "WatchAbsence", "Revs", // the alarms, messages and replies of its entities
	"Config",                                                      // the deprecated Config of the Erlang client; Go has Store.Config
	"Buckets", "DeclareEmptiable", "RaiseTokens", "PromiseTokens", // backup and restore
	"BackupPage", "PauseCommits", "ResumeCommits", // backup
	"Report", "Clock", "Changes", // the doctor and the status page
	"Scrub",                                          // the command scrub
	"Capabilities", "CapabilitiesOf", "StoreStopped", // other nodes of the store
}

// Every request type that a server's type switch handles has a method of Servers.
func TestEveryRequestHasHelper(t *testing.T) {
	files, err := filepath.Glob(repo.Path("actors/*/*.go"))
	require.NoError(t, err)
	served := map[string]bool{}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for n := range ast.Preorder(f) {
			if clause, ok := n.(*ast.CaseClause); ok {
				for _, e := range clause.List {
					if name, ok := strings.CutPrefix(types.ExprString(e), "request."); ok && token.IsIdentifier(name) {
						served[name] = true
					}
				}
			}
		}
	}
	for _, name := range notForActors {
		require.True(t, served[name], "no server handles %s", name)
		delete(served, name)
	}
	require.True(t, served["Put"] && served["Watch"] && served["Subscribe"])
	for name := range served {
		_, found := reflect.TypeFor[paxoskv.Servers]().MethodByName(cmp.Or(coveredBy[name], name))
		require.True(t, found, "add a method of Servers for request.%s", name)
	}
}
