package web_test

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// events is the client's end of a watch.
type events struct {
	t      *testing.T
	from   io.Reader
	lines  *bufio.Scanner
	lastID string
	schema string
}

// pipeWriter is a ResponseWriter without a buffer, so a write blocks until the client reads it.
type pipeWriter struct {
	*httptest.ResponseRecorder
	to io.Writer
}

func (w pipeWriter) Write(p []byte) (int, error) { return w.to.Write(p) }

// watch starts a watch that ends with the test.
func (a api) watch(query string, headers ...string) *events {
	return a.stream("GET /v1/watch"+query, "Change", headers...)
}

// stream starts a request whose events have the named schema.
func (a api) stream(line, schema string, headers ...string) *events {
	from, to := io.Pipe()
	ctx, cancel := context.WithTimeout(context.Background(), expect.Timeout)
	var served sync.WaitGroup
	served.Go(func() {
		defer to.Close()
		a.ServeHTTP(pipeWriter{httptest.NewRecorder(), to}, newRequest(line, nil, headers...).WithContext(ctx))
	})
	a.t.Cleanup(func() { cancel(); from.Close(); served.Wait() })
	lines := bufio.NewScanner(from)
	lines.Buffer(nil, 1<<20)
	return &events{t: a.t, from: from, lines: lines, schema: schema}
}

// next returns the name and the data of the next event.
func (e *events) next() (name, data string) {
	e.t.Helper()
	for e.lines.Scan() {
		switch field, value, _ := strings.Cut(e.lines.Text(), ": "); field {
		case "id":
			e.lastID = value
		case "event":
			name = value
		case "data":
			return name, value
		}
	}
	require.Fail(e.t, "the stream has ended")
	return "", ""
}

// expect requires the name of the next event, and returns its fields.
func (e *events) expect(want string) (fields object) {
	e.t.Helper()
	name, data := e.next()
	require.Equal(e.t, want, name, data)
	requireFits(e.t, lookUp(description(), "components", "schemas", cmp.Or(e.schema, "Change")), data)
	require.NoError(e.t, json.Unmarshal([]byte(data), &fields))
	return fields
}

func TestWatchStreamsChangesAndRestartsAfterReconnect(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	const url = " /v1/key?key={job,1}&raw"
	first := a.expect(201, "PUT"+url+"&mutable", "two\nlines", create).fields
	watches := []*events{a.watch("?key={job,1}"), a.watch("?prefix={job}"), a.watch("")}
	for _, w := range watches {
		require.Equal(t, object{"key": "{job,1}", "value": `<<"two\nlines">>`, "text": "two\nlines", "rev": first["rev"], "since": first["rev"],
			"ties": []any{"mutable"}}, w.expect("chosen"))
		w.expect("current")
	}
	a.expect(201, "PUT /v1/key?key=other", "1", create)
	require.Equal(t, "other", watches[2].expect("chosen")["key"])
	second := a.expect(200, "PUT"+url, "2", anyEntry).fields
	for _, w := range watches {
		got := w.expect("chosen")
		require.Equal(t, []any{second["rev"], first["rev"]}, []any{got["rev"], got["since"]})
	}
	a.expect(204, "DELETE"+url, "", anyEntry)
	for _, w := range watches {
		require.Equal(t, "{job,1}", w.expect("erased")["key"])
	}

	again := a.watch("?key={job,1}", "Last-Event-ID:"+watches[0].lastID)
	require.Empty(t, again.expect("missed"))
	again.expect("current")
	for query, code := range map[string]int{"key=a&prefix=b": 400, "prefix={": 400, "key=": 400, "bucket=none": 404} {
		a.expect(code, "GET /v1/watch?"+query, "")
	}
}

func TestSlowWatcherGetsMissedAndTheLatestValue(t *testing.T) {
	t.Parallel()
	a, b := newSingleAPI(t, driver.Limits{})
	w := a.watch("?key=1")
	w.expect("current")
	const updates = 3 * bucket.MaxQueuedEvents
	for i := range updates {
		_, err := bucket.Update(t.Context(), b, bucket.Query{Key: 1}, func(*bucket.Answer) (any, error) { return i + 1, nil })
		require.NoError(t, err)
	}
	counts := make(map[string]int)
	for name, data := "", ""; !strings.Contains(data, fmt.Sprintf(`"value":"%d"`, updates)); counts[name]++ {
		name, data = w.next()
	}
	require.Positive(t, counts["missed"])
	require.Less(t, counts["chosen"], updates)
}

func TestIdleWatchSendsHeartbeats(t *testing.T) {
	web.SetWatchTimes(t, time.Millisecond, time.Minute)
	a, _ := newSingleAPI(t, driver.Limits{})
	w := a.watch("")
	w.expect("current")
	for w.lines.Text() != ":" {
		require.True(t, w.lines.Scan())
	}
}

func TestStalledWatcherIsDisconnected(t *testing.T) {
	web.SetWatchTimes(t, time.Minute, 50*time.Millisecond)
	a, b := newSingleAPI(t, driver.Limits{})
	ended := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { a.ServeHTTP(w, r); close(ended) }))
	defer server.Close()
	r, err := http.NewRequest(http.MethodGet, server.URL+"/v1/watch", nil)
	require.NoError(t, err)
	r.Header.Set("Authorization", "Bearer "+writeToken)
	unread, err := server.Client().Do(r)
	require.NoError(t, err)
	defer unread.Body.Close()
	require.Equal(t, "text/event-stream", unread.Header.Get("Content-Type"))
	large := []byte(strings.Repeat("x", 256<<10))
	expect.Eventually(t, "the end of the watch", func() bool {
		_, err := bucket.Update(t.Context(), b, bucket.Query{Key: 1}, func(*bucket.Answer) (any, error) { return large, nil })
		require.NoError(t, err)
		select {
		case <-ended:
			return true
		default:
			return false
		}
	})
}

func TestWatchesAreLimited(t *testing.T) {
	a, _ := newSingleAPI(t, driver.Limits{})
	t.Run("at the limit", func(t *testing.T) {
		a := api{t, a.Handler}
		for range web.MaxWatches {
			require.True(t, a.watch("?key=k").lines.Scan())
		}
		require.Equal(t, "busy", a.expect(503, "GET /v1/watch", "").fields["reason"])
	})
	a.watch("").expect("current")
}

func TestWatchEndsOnlyOnTheNodeWithoutQuorum(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c := apptest.ClusterWith(t, 3, paxoskvtest.Options{Silence: 2 * time.Second})
	nodes := clusterAPIs(t, c, 2)
	isolated := []*events{nodes[0].watch(""), nodes[0].stream("GET /v1/events?key=k", "TextEvent")}
	connected := nodes[1].stream("GET /v1/events?key=k", "TextEvent")
	for _, w := range append(isolated, connected) {
		w.expect("current")
	}
	began := time.Now()
	c.Partition(0)
	isolated = append(isolated, nodes[0].watch("?key=opened_in_the_partition"))
	for _, w := range isolated {
		var comment string
		for w.lines.Scan() {
			comment = cmp.Or(w.lines.Text(), comment)
		}
		require.Regexp(t, "^: .*no quorum", comment)
	}
	require.GreaterOrEqual(t, time.Since(began), 2*time.Second)
	nodes[1].expect(201, "PUT /v1/kv/k", "1")
	for name := ""; name != "chosen"; {
		name, _ = connected.next()
	}
}
