package web_test

import (
	"context"
	"fmt"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

func (a api) openSession(ttl string) (id string) {
	a.t.Helper()
	return a.expect(201, "POST /v1/sessions?ttl="+ttl, "").fields["id"].(string)
}

// begin starts a request that may wait. It ends with ctx, as if its client had disconnected.
func (a api) begin(ctx context.Context, line string) <-chan *httptest.ResponseRecorder {
	done := make(chan *httptest.ResponseRecorder, 1)
	go func() {
		w := httptest.NewRecorder()
		a.ServeHTTP(w, newRequest(line, strings.NewReader("waiter")).WithContext(ctx))
		done <- w
	}()
	return done
}

func requireCode(t *testing.T, want int, pending <-chan *httptest.ResponseRecorder) {
	t.Helper()
	got := expect.Receive(t, "the response", pending)
	require.Equal(t, want, got.Code, got.Body.String())
}

func awaitWaiters(t *testing.T, s *bucket.Store, n int) {
	t.Helper()
	expect.Eventually(t, "the length of the queue", func() (bool, any) { return s.Driver.Waiters() == n, s.Driver.Waiters() })
}

// clusterAPIs returns the API of each node of a cluster.
func clusterAPIs(t *testing.T, c *paxoskvtest.Cluster, nodes int) (all []api) {
	for i := range nodes {
		all = append(all, newAPI(t, bucket.OfNode(c.Node(i))))
	}
	return all
}

func TestRenewalChangesNoKeyOfTheSession(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	id := a.openSession("1h")
	set := a.expect(201, "PUT /v1/kv/services/a?session="+id, "1")
	w := a.stream("GET /v1/kv?watch", "TextEvent")
	w.expect("chosen")
	w.expect("current")
	require.Equal(t, object{"id": id, "ttl_ms": 3.6e6}, a.expect(200, "POST /v1/sessions/"+id+"/renew", "").fields)
	require.Equal(t, set.etag, a.expect(200, "GET /v1/kv/services/a", "").etag)

	a.expect(423, "PUT /v1/kv/services/a", "2")
	a.expect(423, "PUT /v1/kv/services/a?session="+a.openSession("1h"), "2")
	require.Equal(t, set.fields["token"], a.expect(200, "PUT /v1/kv/services/a?session="+id, "2").fields["token"])
	require.Equal(t, "2", w.expect("chosen")["value"])

	a.expect(204, "DELETE /v1/sessions/"+id, "")
	w.expect("erased")
	for _, line := range []string{"POST /v1/sessions/ID/renew", "DELETE /v1/sessions/ID", "PUT /v1/kv/b?session=ID",
		"POST /v1/locks/b?session=ID", "DELETE /v1/locks/b?session=ID"} {
		require.Contains(t, a.expect(410, strings.Replace(line, "ID", id, 1), "").fields["error"], "open a new one")
	}
	for _, query := range []string{"", "?ttl=10", "?ttl=999ms", "?ttl=61m"} {
		a.expect(400, "POST /v1/sessions"+query, "")
	}
}

func TestKeysAreErasedOnEveryNodeWhenSessionIsClosed(t *testing.T) {
	t.Parallel()
	nodes := clusterAPIs(t, storetest.WithSpare(t), 4)
	for i := range 32 {
		opener, closer, reader := nodes[i%4], nodes[i/4%4], nodes[(i+1+i/16)%4]
		id := opener.openSession("1h")
		opener.expect(201, "PUT /v1/kv/key?session="+id, "1")
		opener.expect(200, "POST /v1/locks/lock?session="+id, "1")
		closer.expect(204, "DELETE /v1/sessions/"+id, "")
		reader.expect(404, "GET /v1/kv/key", "")
		reader.expect(404, "GET /v1/kv/lock", "")
	}
}

// unlock releases a held lock, whose path follows a space. A repeated request returns its token.
func (a api) unlock(lock string) {
	a.expect(204, fmt.Sprintf("DELETE%s&token=%.0f", lock, a.expect(200, "POST"+lock, "").fields["token"]), "")
}

func TestLockIsIdempotentAndBelongsToItsSession(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	mine, other := " /v1/locks/leader?session="+a.openSession("1h"), " /v1/locks/leader?session="+a.openSession("1h")
	token := a.expect(200, "POST"+mine, "10.0.0.1").fields["token"]
	require.Equal(t, token, a.expect(200, "POST"+mine+"&wait=30s", "10.0.0.1").fields["token"])
	a.requireValue("leader", "10.0.0.1")
	a.expect(423, "POST"+other, "")
	a.expect(423, "POST"+other+"&wait=20ms", "")
	a.expect(410, "DELETE"+other, "")
	a.unlock(mine)
	a.expect(410, "DELETE"+mine, "")
	require.Greater(t, a.expect(200, "POST"+other+"&wait=0", "").fields["token"], token)

	a.expect(400, "POST"+mine+"&wait=51s", "")
	a.expect(400, "POST /v1/locks/leader", "")
	a.expect(413, "POST"+mine, strings.Repeat("x", 4097))
	a.unlock(other)
	a.expect(201, "PUT /v1/kv/leader", "mutable")
	require.Equal(t, "never_free", a.expect(409, "POST"+mine+"&wait=30s", "").fields["reason"])
}

func TestUnlockReleasesOnlyTheTokenThatItNames(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	lock := " /v1/locks/leader?session=" + a.openSession("1h")
	acquire := func() (unlock string) {
		return fmt.Sprintf("DELETE%s&token=%.0f", lock, a.expect(200, "POST"+lock, "me").fields["token"])
	}
	first := acquire()
	a.expect(204, first, "")
	second := acquire()
	a.expect(410, first, "")
	refusal := a.expect(428, "DELETE"+lock, "").fields
	require.Equal(t, "precondition_required", refusal["reason"])
	require.Contains(t, refusal["error"], `"leader" stays locked; add token=TOKEN`)
	a.expect(400, "DELETE"+lock+"&token=0", "")
	a.expect(400, "DELETE"+lock+"&token=secret", "")
	a.requireValue("leader", "me")
	a.expect(204, second, "")
}

func TestWaiterLeavesWithItsClientOrItsSession(t *testing.T) {
	t.Parallel()
	a, b := newSingleAPI(t, driver.Limits{})
	const lock = "POST /v1/locks/k?wait=50s&session="
	holder, closing := a.openSession("1h"), a.openSession("1h")
	a.expect(200, lock+holder, "")
	connected, disconnect := context.WithCancel(t.Context())
	gone := a.begin(connected, lock+a.openSession("1h"))
	closed := a.begin(t.Context(), lock+closing)
	awaitWaiters(t, b.Store(), 2)
	disconnect()
	expect.Receive(t, "the end of the request", gone)
	a.expect(204, "DELETE /v1/sessions/"+closing, "")
	requireCode(t, 410, closed)
	awaitWaiters(t, b.Store(), 0)
}

func TestExpiredSessionPassesItsLockOn(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	var expiring string
	expect.Eventually(t, "a lock before the session expires", func() bool {
		expiring = a.openSession("1s")
		return expect.Receive(t, "the response", a.begin(t.Context(), "POST /v1/locks/k?session="+expiring)).Code == 200
	})
	a.expect(200, "POST /v1/locks/k?wait=50s&session="+a.openSession("1h"), "next")
	a.requireValue("k", "next")
	a.expect(410, "POST /v1/sessions/"+expiring+"/renew", "")
}

func TestSessionsAndGoShareOneQueue(t *testing.T) {
	parts.Long(t)
	n := apptest.Store(t)
	store, kv, ctx := bucket.OfNode(n), paxoskv.Default().Text(), apptest.Context(t)
	a := newAPI(t, store)
	held, err := kv.WithValue("from Go").Lock(ctx, "k")
	require.NoError(t, err)
	a.requireValue("k", "from Go")
	a.expect(423, "PUT /v1/kv/k", "x")

	first, last := " /v1/locks/k?session="+a.openSession("1h"), " /v1/locks/k?session="+a.openSession("1h")
	firstDone := a.begin(ctx, "POST"+first+"&wait=50s")
	awaitWaiters(t, store, 1)
	second := make(chan *paxoskv.Lock, 1)
	go func() {
		l, _ := kv.Lock(ctx, "k") // nil after an error
		second <- l
	}()
	awaitWaiters(t, store, 2)
	lastDone := a.begin(ctx, "POST"+last+"&wait=50s")
	awaitWaiters(t, store, 3)

	held.Unlock()
	requireCode(t, 200, firstDone)
	a.unlock(first)
	held = expect.Receive(t, "the lock of Go", second)
	a.requireValue("k", n.Name())
	held.Unlock()
	requireCode(t, 200, lastDone)
}

func TestLocksOfSessionsExcludeEachOtherAcrossNodes(t *testing.T) {
	t.Parallel()
	nodes := clusterAPIs(t, storetest.WithSpare(t), 4)
	var mu sync.Mutex
	var tokens []float64
	t.Run("clients", func(t *testing.T) {
		for i, node := range nodes {
			t.Run(fmt.Sprint(i), func(t *testing.T) {
				t.Parallel()
				a := api{t, node.Handler}
				lock := " /v1/locks/k?session=" + a.openSession("1h")
				for range 10 {
					token := a.expect(200, "POST"+lock+"&wait=50s", fmt.Sprint(i)).fields["token"].(float64)
					mu.Lock()
					tokens = append(tokens, token)
					mu.Unlock()
					a.requireValue("k", fmt.Sprint(i))
					a.expect(204, fmt.Sprintf("DELETE%s&token=%.0f", lock, token), "")
				}
			})
		}
	})
	require.Len(t, tokens, 40)
	require.IsIncreasing(t, tokens)
}

func TestEmptyingABucketEndsItsSessions(t *testing.T) {
	parts.Long(t)
	n := apptest.Store(t)
	_, err := apptest.Start(t, n, "", sup.BucketWith("B", sup.BucketOptions{Emptiable: true}))
	require.NoError(t, err)
	a := newAPI(t, bucket.OfNode(n))
	id := a.expect(201, "POST /v1/sessions?ttl=1h&bucket=B", "").fields["id"].(string)
	a.expect(410, "POST /v1/sessions/"+id+"/renew", "")
	token := a.expect(200, "POST /v1/locks/k?bucket=B&session="+id, "").fields["token"]
	a.expect(201, "PUT /v1/kv/tied?bucket=B&session="+id, "1")
	a.expect(201, "PUT /v1/kv/plain?bucket=B", "1")
	a.expect(200, "POST /v1/sessions/"+id+"/renew?bucket=B", "")
	a.expect(200, "PUT /v1/kv/tied?bucket=B&session="+id, "2")
	a.expect(200, "PUT /v1/kv/plain?bucket=B", "2")
	require.Equal(t, token, a.expect(200, "POST /v1/locks/k?bucket=B&session="+id, "").fields["token"])
	require.NoError(t, paxoskv.Default().Bucket("B").Empty(t.Context()))
	a.expect(410, "POST /v1/sessions/"+id+"/renew?bucket=B", "")
	require.Empty(t, a.listText("bucket=B"))
}

func TestSessionsAndWaitersAreLimited(t *testing.T) {
	web.SetMaxSessions(t, 2)
	a, b := newSingleAPI(t, driver.Limits{})
	holder, waiter := a.openSession("1h"), a.openSession("1h")
	require.Equal(t, "busy", a.expect(503, "POST /v1/sessions?ttl=1h", "").fields["reason"])

	a.expect(200, "POST /v1/locks/k?session="+holder, "")
	var waiting []<-chan *httptest.ResponseRecorder
	for range web.MaxWaiters {
		waiting = append(waiting, a.begin(t.Context(), "POST /v1/locks/k?wait=50s&session="+waiter))
	}
	awaitWaiters(t, b.Store(), web.MaxWaiters)
	require.Equal(t, "busy", a.expect(503, "POST /v1/locks/k?wait=50s&session="+waiter, "").fields["reason"])
	a.expect(204, "DELETE /v1/sessions/"+holder, "")
	for _, pending := range waiting {
		requireCode(t, 200, pending)
	}
	a.openSession("1h")
}

func TestTextRoutesFailWithoutQuorum(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c := apptest.Cluster(t, 3)
	a := clusterAPIs(t, c, 1)[0]
	id := a.openSession("1h")
	a.expect(201, "PUT /v1/kv/k", "1")
	c.Partition(0)
	require.Equal(t, "1", a.expect(200, "GET /v1/kv/k?stale", "").Body.String())
	a.expect(503, "GET /v1/kv/k", "")
	a.expect(503, "GET /v1/kv/none?stale", "")
	const termURL = "GET /v1/key?key=%3C%3C%22k%22%3E%3E"
	require.Equal(t, "1", a.expect(200, termURL+"&raw&stale", "").Body.String())
	for _, line := range []string{termURL, termURL + "&raw", "GET /v1/kv?timeout=20ms", "GET /v1/kv?count&timeout=20ms",
		"GET /v1/sessions?timeout=20ms"} {
		a.expect(503, line, "")
	}
	for _, line := range []string{"PUT /v1/kv/k?", "DELETE /v1/kv/k?", "DELETE /v1/kv?prefix=k&", "POST /v1/sessions?ttl=1h&",
		"POST /v1/sessions/ID/renew?", "DELETE /v1/sessions/ID?", "POST /v1/locks/l?session=ID&wait=50s&", "DELETE /v1/locks/l?session=ID&"} {
		a.expect(503, strings.Replace(line, "ID", id, 1)+"timeout=20ms", "")
	}
}
