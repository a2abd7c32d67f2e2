package page_test

import (
	"bufio"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

// chartedPuts returns the number of puts in the chart that a new viewer gets.
func chartedPuts(t *testing.T, h http.Handler) (n int) {
	server := httptest.NewServer(h)
	defer server.Close()
	defer server.CloseClientConnections()
	live, err := http.Get(server.URL + "/live")
	require.NoError(t, err)
	defer live.Body.Close()
	lines := bufio.NewScanner(live.Body)
	for !strings.HasPrefix(lines.Text(), "data: ") {
		require.True(t, lines.Scan(), lines.Err())
	}
	var state struct {
		Puts     struct{ Column []int }
		PutsPast [][]int
	}
	require.NoError(t, json.Unmarshal([]byte(strings.TrimPrefix(lines.Text(), "data: ")), &state))
	for _, count := range slices.Concat(append(state.PutsPast, state.Puts.Column)...) {
		n += count
	}
	return n
}

// The test is not parallel, because it uses paxoskv.Default.
func TestChartsBeginBeforeTheFirstRequest(t *testing.T) {
	const puts = 20
	load := func(kv *paxoskv.Store) {
		for i := range puts {
			_, err := kv.Put(apptest.Context(t), i, i)
			require.NoError(t, err)
		}
	}
	early := paxoskv.Default().Handler()
	load(apptest.Handle(t, apptest.Store(t)))
	require.GreaterOrEqual(t, chartedPuts(t, early), puts, "the handler is older than its store")

	mounted := apptest.Handle(t, apptest.Store(t))
	h := mounted.Handler()
	load(mounted)
	require.GreaterOrEqual(t, chartedPuts(t, h), puts)

	unserved := apptest.Handle(t, apptest.Store(t))
	load(unserved)
	require.Less(t, chartedPuts(t, unserved.Handler()), puts, "a node without a handler records nothing")
}
