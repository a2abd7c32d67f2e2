package layout_test

import (
	"os"
	"path"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// Servers and the command leave the form of a request to package request.
func TestClientsBuildNoRequests(t *testing.T) {
	clients := []string{".", "cmd/node", "cmd/node/internal/backup", "cmd/node/internal/restore",
		"cmd/node/internal/remote", "cmd/node/probe"}
	built := regexp.MustCompile(`etf\.Atom\("(put|get|swap|delete|renew|keys|lock|watch|report|timeout)"\)[,}]|bucket\.ActorName\(`)
	checked := 0
	for _, file := range productionFiles(t) {
		if slices.Contains(clients, path.Dir(file)) {
			source, err := os.ReadFile(file)
			require.NoError(t, err)
			require.Empty(t, string(built.Find(source)), "%s: add a Call to internal/serve/request/calls.go", file)
			checked++
		}
	}
	require.Positive(t, checked)
}
