//go:build unix

package releases

import (
	"encoding/json"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// A new spare needs nothing new of its members to list, count and queue sessions.
func TestSessionsWorkWithReleasedMembers(t *testing.T) {
	release.EachOf(t, release.Since(release.V03), func(t *testing.T, r release.Release) {
		c := cluster.New(t, cluster.Setup{Size: 1})
		c.StartProgram(r.Program, 1).Expect("put ready v", "{ok,v}")
		name := "sessions-" + string(r.Version) + "@127.0.0.1" // no other test's store has it
		handler := cluster.JoinAs(t, c, name).WritableHandler("secret")
		store := bucket.Any(name)
		send := func(method, target string) *httptest.ResponseRecorder {
			w, request := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), method, target, nil)
			request.Header.Set("Authorization", "Bearer secret")
			handler.ServeHTTP(w, request)
			return w
		}
		open := func() string {
			var opened struct{ ID string }
			require.NoError(t, json.Unmarshal(send("POST", "/v1/sessions?ttl=1h&timeout=1m").Body.Bytes(), &opened))
			return opened.ID
		}
		const lock = "/v1/locks/k?timeout=1m&session="
		holder, first, second := open(), open(), open()
		require.Equal(t, 200, send("POST", lock+holder).Code)
		require.Contains(t, send("GET", "/v1/sessions?timeout=1m").Body.String(), `"key_count":1,"keys":["k"]`)

		require.Equal(t, 423, send("POST", lock+first+"&wait=20ms").Code)
		granted := make(chan string, 2)
		for i, session := range []string{second, first} {
			go func() {
				send("POST", lock+session+"&wait=50s")
				granted <- session
			}()
			expect.Eventually(t, "the queue", func() bool { return store.Driver.Waiters() == i+1 })
		}
		require.Equal(t, 423, send("POST", lock+open()+"&wait=300ms").Code) // the first puts have ended
		require.Equal(t, 204, send("DELETE", "/v1/sessions/"+holder+"?force&timeout=1m").Code)
		require.Equal(t, first, expect.Receive(t, "the grant", granted))
		ended := coord.EndedSessions(t.Context(), store.Bucket(bucket.DefaultBucket), []string{first, holder, second})
		require.Equal(t, []string{holder}, ended)
	})
}
