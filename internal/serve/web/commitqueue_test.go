package web_test

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// The commits of one node queue per key. A waiter has changed nothing, so its errors are definite.
func TestCommitBehindStalledOne(t *testing.T) {
	net, nodes := startSteppedNodes(t, 0)
	n := nodes[0]
	n.api.expect(201, "PUT /v1/kv/k", "old")
	key, err := n.bucket.Key([]byte("k"))
	require.NoError(t, err)
	begin := func() <-chan error {
		done := make(chan error, 1)
		c := bucket.BeginCommit(n.bucket, setK, driver.Retry)
		go func() { done <- c.Wait(t.Context()) }()
		return done
	}

	n.release(true)
	first := begin()
	expect.Eventually(t, "the first commit to lock the key", func() (isLocked bool) {
		nodes[1].Driver.View(func(v machine.View) { isLocked = v.Entry(key).IsIntent() })
		return isLocked
	})
	second := begin()
	timedOut := httptest.NewRecorder()
	n.api.ServeHTTP(timedOut, newRequest("POST /v1/commit?timeout=50ms", strings.NewReader(`[{"op":"set","key":"k","value":"late"}]`)))
	require.Equal(t, 503, timedOut.Code, timedOut.Body.String())

	impatient := make(chan error, 1)
	go func() { impatient <- bucket.Commit(t.Context(), n.bucket, setK, driver.Return) }()
	for _, other := range nodes[1:] {
		net.SetCut(n, other, true)
	}
	require.Equal(t, status.ErrNoQuorum, expect.Receive(t, "the commit that waits for no quorum", impatient))

	n.Store.Gate.Close() // a clean stop finishes the admitted requests
	n.release(false)
	for _, other := range nodes[1:] {
		net.SetCut(n, other, false)
	}
	require.NoError(t, expect.Receive(t, "the first commit", first))
	require.NoError(t, expect.Receive(t, "the second commit", second))
	require.Equal(t, "new", nodes[1].api.expect(200, "GET /v1/kv/k", "").Body.String())
}

var setK = []bucket.Step{{Kind: txn.Set, Query: bucket.Query{Key: []byte("k"), Value: []byte("new")}}}
