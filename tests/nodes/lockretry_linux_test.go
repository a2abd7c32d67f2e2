package nodes

import (
	"encoding/json"
	"fmt"
	"net/http"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// The node has not even read the request when the client repeats it elsewhere, and unlocks.
func TestLockRequestToFrozenNodeDoesNotAcquireAfterUnlock(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Setup{Size: 3})
	var nodes []*cluster.Shell
	var at []string
	for i, port := range ports.Free(t, 3) {
		at = append(at, fmt.Sprintf("127.0.0.1:%d", port))
		nodes = append(nodes, c.StartShell(i+1, "--http", at[i], "--http-write-token", "secret"))
	}
	for _, address := range at {
		cluster.NewSite(t, "http://"+address).Says("/readyz", http.StatusOK, "ok")
	}
	site := cluster.NewSite(t, "http://"+at[1])
	site.Says("/metrics", http.StatusOK, "paxoskv_members_connected 3")
	frozen := dialHTTP(t, at[0])
	lock := " /v1/locks/job?timeout=1m&session=" + frozen.openSession()

	require.NoError(t, nodes[0].Signal(syscall.SIGSTOP))
	site.Says("/metrics", http.StatusOK, "paxoskv_members_connected 2")
	frozen.send("POST" + lock)
	other := dialHTTP(t, at[1])
	var grant struct{ Token json.Number }
	require.NoError(t, json.Unmarshal(other.send("POST"+lock).body(http.StatusOK), &grant))
	other.send("DELETE" + lock + "&token=" + grant.Token.String()).body(http.StatusNoContent)
	require.NoError(t, nodes[0].Signal(syscall.SIGCONT))

	require.Contains(t, string(frozen.body(http.StatusServiceUnavailable)), "last unlock")
	other.send("GET /v1/kv/job").body(http.StatusNotFound)
}
