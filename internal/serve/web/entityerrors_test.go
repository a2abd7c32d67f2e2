package web_test

import (
	"bufio"
	"net/http"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestIDsAndErrorsOfEntitiesNeedTheRightToAllKeys(t *testing.T) {
	t.Parallel()
	n := startGuarded(t, "r3ad")
	_, err := bucket.Propose(t.Context(), n.store.Started(bucket.DefaultBucket), bucket.Query{
		Key:   entitykey.Hint{Wake: 1, ID: "hidden id"}.Key(etf.Atom("updates")),
		Value: entitykey.Failure{Failures: 3, Error: "hidden error"}.HintValue(),
	})
	require.NoError(t, err)
	expect.Eventually(t, "the census", func() bool { return len(report.Of(n.store).Alarms) == 1 })

	for _, token := range []string{"a-read", "elsewhere"} {
		require.Equal(t, http.StatusForbidden, n.code(token, "GET /live"))
		require.Equal(t, http.StatusForbidden, n.code(token, "GET /v1/status"))
		for _, path := range []string{"/metrics", "/v1/cluster", "/livez?verbose", "/rights"} {
			require.NotContains(t, n.body(token, "GET "+path), "hidden")
		}
	}
	live := n.send("all-read", "GET /live")
	defer live.Body.Close()
	lines := bufio.NewScanner(live.Body)
	for !strings.Contains(lines.Text(), "hidden error") {
		require.True(t, lines.Scan(), lines.Err())
	}
}
