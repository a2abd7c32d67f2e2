package web_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
)

// smallLimits give bodies a budget of 256 KiB, and watch events one of 128 KiB.
var smallLimits = driver.Limits{Key: 1 << 10, Value: 128 << 10, UnderWay: 1 << 20}

func TestStalledUploadsDelayOnlyLargeBodies(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, smallLimits)
	large := strings.Repeat("x", smallLimits.Value/2)
	var uploads sync.WaitGroup
	var stalled []*io.PipeWriter
	for range 2 {
		from, to := io.Pipe()
		uploads.Go(func() { a.ServeHTTP(httptest.NewRecorder(), newRequest("PUT /v1/key?key=k&raw", from, create)) })
		_, err := io.WriteString(to, large) // returns when the node has claimed the memory
		require.NoError(t, err)
		stalled = append(stalled, to)
	}
	require.Equal(t, "busy", a.expect(503, "PUT /v1/key?key=k&raw&timeout=10ms", large, create).fields["reason"])
	a.expect(201, "PUT /v1/key?key=small", "1", create)
	for _, to := range stalled {
		to.CloseWithError(io.ErrUnexpectedEOF)
	}
	uploads.Wait()
	a.expect(201, "PUT /v1/key?key=k&raw", large, create)
	chunked := newRequest("PUT /v1/key?key=chunked&raw", io.MultiReader(strings.NewReader(large)), create)
	require.Equal(t, 201, a.send(chunked).Code)
	require.Equal(t, large, a.expect(200, "GET /v1/key?key=chunked&raw", "").Body.String())
}

// begin returns a reader of the rest of a watch, once the node has begun to send a chosen event.
func (e *events) begin() *bufio.Reader {
	e.t.Helper()
	rest := bufio.NewReaderSize(e.from, 16)
	for line := ""; line != "event: chosen\n"; {
		var err error
		line, err = rest.ReadString('\n')
		require.NoError(e.t, err)
	}
	return rest
}

func TestWatchersShareOneFormattedEvent(t *testing.T) {
	a, _ := newSingleAPI(t, driver.Limits{})
	const watchers, size = 50, 1 << 20
	var all []*events
	for range watchers {
		all = append(all, a.watch("?key=k"))
		all[len(all)-1].expect("current")
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	a.expect(201, "PUT /v1/key?key=k&raw", strings.Repeat("x", size), create)
	var streams []*bufio.Reader
	for _, w := range all {
		streams = append(streams, w.begin())
	}
	runtime.ReadMemStats(&after)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(2*watchers*size), "each event has the value twice")
	data, err := streams[0].ReadString('\n')
	require.NoError(t, err)
	require.Equal(t, 2, strings.Count(data, strings.Repeat("x", size))) // a rev may contain x too
}

func TestWatchWithoutMemoryGetsMissedAndTheEntry(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, smallLimits)
	var watches []*events
	for key := range 2 {
		watches = append(watches, a.watch(fmt.Sprint("?key=", key)))
		watches[key].expect("current")
	}
	large := strings.Repeat("x", 100<<10)
	a.expect(201, "PUT /v1/key?key=0&raw", large, create)
	stalled := watches[0].begin()
	a.expect(201, "PUT /v1/key?key=1&raw", large, create)
	watches[1].expect("missed")
	_, err := stalled.ReadString('\n')
	require.NoError(t, err)
	name, data := watches[1].next()
	for name == "missed" {
		name, data = watches[1].next()
	}
	require.Equal(t, "chosen", name)
	require.Contains(t, data, large)
	watches[1].expect("current")
}

func TestCommitsOnLargeValuesWaitNeitherForThemselvesNorInACycle(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, smallLimits)
	var conditions, deletes []string
	for key := range 20 {
		rev := a.expect(201, fmt.Sprint("PUT /v1/kv/", key), strings.Repeat("x", 64<<10)).fields["rev"]
		conditions = append(conditions, fmt.Sprintf(`{"op":"if_rev","key":"%d","rev":%q}`, key, rev))
		deletes = append(deletes, fmt.Sprintf(`{"op":"delete","key":"%d"}`, key))
	}
	body := "[" + strings.Join(conditions, ",") + "]" + strings.Repeat(" ", 50<<10) // it needs a claim too
	a.expect(204, "POST /v1/commit", body)
	a.expect(413, "POST /v1/commit", "["+strings.Join(deletes, ",")+"]")
	codes := make(chan int)
	const clients = 8
	for range clients {
		go func() {
			w := httptest.NewRecorder()
			a.ServeHTTP(w, newRequest("POST /v1/commit?timeout=1m", strings.NewReader(body)))
			codes <- w.Code
		}()
	}
	for range clients {
		require.Equal(t, 204, <-codes)
	}
}

func TestTextListingOfLargeTermsDoesNotWaitForItself(t *testing.T) {
	t.Parallel()
	a, b := newSingleAPI(t, smallLimits)
	for key := range 8 {
		putMutable(t, b, fmt.Append(nil, key), strings.Repeat("\x81", 20<<10))
	}
	require.Len(t, a.listText(""), 8)
}
