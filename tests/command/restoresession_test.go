package command

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// The session is closed after the backup.
func TestRestoreSkipsSessions(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	const token = "a-token-of-this-test"
	address := fmt.Sprint("127.0.0.1:", ports.One(t))
	c := cluster.New(t, cluster.Setup{Size: 1})
	n := c.StartShell(1, "--size", "1", "--http", address, "--http-write-token", token)
	cluster.NewSite(t, "http://"+address).Says("/readyz", http.StatusOK)
	call := func(method, path string) []byte {
		request, err := http.NewRequest(method, "http://"+address+"/v1"+path, strings.NewReader(""))
		require.NoError(t, err)
		request.Header.Set("Authorization", "Bearer "+token)
		response, err := http.DefaultClient.Do(request)
		require.NoError(t, err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		require.Less(t, response.StatusCode, 300, string(body))
		return body
	}
	var session struct{ ID string }
	require.NoError(t, json.Unmarshal(call("POST", "/sessions?ttl=1h"), &session))
	call("POST", "/locks/leader?session="+session.ID)
	call("PUT", "/kv/service?session="+session.ID)
	cluster.Script(t, n, `put indirect 1 --key <<"service">>`, "{ok,1}", "put kept 1", "{ok,1}")
	file := cluster.OnFirst(t, c, 0, "", "backup")
	call("DELETE", "/sessions/"+session.ID)
	keys := func() string { return cluster.OnFirst(t, c, 0, "", "keys") }
	expect.Eventually(t, "the keys of the session are erased", func() bool { return keys() == "kept\n" })
	require.Contains(t, cluster.OnFirst(t, c, 0, file, "restore"), restoreSummary(1, 0, 4))
	require.Equal(t, "kept\n", keys())
}
