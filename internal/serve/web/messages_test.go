package web_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// After the restart the long values are only on the disk, and no write starts a new census.
func TestMetricsShowMessagesOfAKindWithoutHost(t *testing.T) {
	t.Parallel()
	c := apptest.ClusterWith(t, 1, paxoskvtest.Options{Store: app.Options{DataDir: t.TempDir()}})
	post := func(id string, after time.Duration, failures uint64) {
		m := entitykey.Message{Request: make([]byte, 4096), Failures: failures}
		m.Ticket = entitykey.Ticket{Kind: "orders", ID: id, Position: entitykey.Position{At: time.Now().Add(after).UnixMilli()}}
		_, err := c.Store(0).Set(apptest.Context(t), m.Key(), m.Value())
		require.NoError(t, err)
	}
	await := func(name, value string) {
		t.Helper()
		sample := regexp.MustCompile(fmt.Sprintf(`\npaxoskv_entity_%s\{kind="orders"\} %s\n`, name, value))
		expect.Eventually(t, sample.String(), func() (bool, any) {
			w := httptest.NewRecorder()
			c.Store(0).Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost/metrics", nil))
			return sample.MatchString(w.Body.String()), strings.Count(w.Body.String(), `kind="orders"`)
		})
	}
	post("failing", -5000*time.Second, 1)
	post("late", -2000*time.Second, 0)
	post("timer", time.Hour, 0)
	c.Stop(0)
	c.Restart(0)
	await("failing_messages", "1")
	await("pending_messages", "3")
	await("oldest_failing_message_seconds", `5\d\d\d(\.\d+)?`)
	await("oldest_due_message_seconds", `2\d\d\d(\.\d+)?`)
	await("due_messages", "1")

	post("soon", 500*time.Millisecond, 0)
	await("due_messages", "2")
}
