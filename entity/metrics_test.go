package entity_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// awaitMetric waits until node i serves a sample of the kind at /metrics.
func (f *fixture) awaitMetric(i int, name string, value int, labels ...string) {
	f.t.Helper()
	labels = append([]string{fmt.Sprintf("kind=%q", f.Name)}, labels...)
	sample := fmt.Sprintf("\npaxoskv_%s{%s} %d\n", name, strings.Join(labels, ","), value)
	expect.Eventually(f.t, "the metrics have "+sample, func() (bool, any) {
		w := httptest.NewRecorder()
		f.Store(i).Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost/metrics", nil))
		return strings.Contains(w.Body.String(), sample), w.Body.String()
	})
}

func TestMetricsCountInstancesStartsAndMovesOfEachHost(t *testing.T) {
	t.Parallel()
	all := ids(20)
	f := startWith(t, 2, entity.Kind{Actor: new(counter), Remember: true}, paxoskvtest.Options{})
	f.host(0, f.Kind)
	f.awaitHosts(0, 1)
	for _, id := range all {
		f.call(0, id, add)
	}
	f.awaitMetric(0, "entities", len(all))

	f.host(1, f.Kind)
	moved := shares(all, 0, 1)[1]
	require.Positive(t, moved)
	f.awaitMetric(1, "entities", moved)
	f.awaitMetric(1, "entity_starts_total", moved)
	f.awaitMetric(1, "entity_moves_total", 0)
	f.awaitMetric(0, "entities", len(all)-moved)
	f.awaitMetric(0, "entity_starts_total", len(all))
	f.awaitMetric(0, "entity_moves_total", moved)
}

func TestMetricsCountFailedSavesAndStarts(t *testing.T) {
	t.Parallel()
	f := start(t, 1, entity.Kind{Actor: &counter{init: func(_ *gen.ServerProcess, id string) error {
		if id == "broken" {
			return errors.New("broken")
		}
		return nil
	}}})
	f.call(0, "alice", add)
	_, err := f.Store(0).Update(t.Context(), f.key("alice"), func(e paxoskv.Entry) (any, error) { return etf.Tuple{etf.Atom("idle"), 40}, nil })
	require.NoError(t, err)
	require.Error(t, f.send(0, "alice", add))
	f.awaitMetric(0, "entity_save_failures_total", 1)
	f.awaitMetric(0, "entity_start_failures_total", 0)

	require.ErrorIs(t, f.send(0, "broken", get), entity.ErrStartFailed)
	f.awaitMetric(0, "entity_start_failures_total", 1)
	f.awaitMetric(0, "entity_save_failures_total", 1)
	f.awaitMetric(0, "entities", 0)
}

// awaitRequests waits for the number of requests of a method with a result.
func (f *fixture) awaitRequests(method, result string, n int) {
	f.t.Helper()
	f.awaitMetric(0, "entity_requests_total", n, fmt.Sprintf("method=%q,result=%q", method, result))
}

func TestTypedRequestsAreCountedByMethodAndResult(t *testing.T) {
	t.Parallel()
	n := startNotes(t, 0)
	n.awaitRequests("run", "failed", 0)
	fail := func(*note, *entity.Context) error { return errors.New("database is down") }
	require.NoError(t, n.do(writeNote("saved", time.Now().Add(time.Hour))))
	require.Equal(t, errSoldOut, n.do(rejectAfterChange))
	for range 200 {
		require.ErrorIs(t, n.do(fail), entity.ErrFailed)
	}
	require.NoError(t, n.run.Cast(n.ctx, n.on, "a", nil))
	require.Error(t, n.fire(fail))
	require.NoError(t, n.send(0, "a", etf.Atom("unknown")))
	require.Error(t, n.Cast(n.ctx, n.on, "a", etf.Atom("unknown")))

	n.awaitRequests("run", "ok", 1)
	n.awaitRequests("run", "rejected", 1)
	n.awaitRequests("run", "failed", 201)
	n.awaitRequests("alarm", "failed", 1)
	n.awaitRequests("other", "failed", 1)
	n.awaitMetric(0, "entity_request_duration_seconds_count", 203, `method="run"`)
	n.awaitMetric(0, "entity_delivery_errors_total", 1, `reason="unknown_request"`)
	n.log.await(t, `handler failed, and its changes are undone" node=node0@127.0.0.1 kind=counters id=a request=run err="database is down"`)
	require.Less(t, strings.Count(n.log.String(), "handler failed"), 10)
}

func TestRequestsOfPlainActorAreCountedByMethodAndResult(t *testing.T) {
	t.Parallel()
	f := start(t, 1, entity.Kind{Actor: &counter{custom: func(*gen.ServerProcess, gen.ServerFrom) (etf.Term, gen.ServerStatus) { panic("bug") }}})
	require.Error(t, f.send(0, "a", custom))
	require.NoError(t, f.Cast(apptest.Context(t), f.Node(0), "a", custom))
	require.NoError(t, f.Cast(apptest.Context(t), f.Node(0), "a", add))
	f.call(0, "a", add)
	f.call(0, "a", 7)
	require.NoError(t, f.send(0, "a", rawTerm(t, "{error, sold_out}"))) // it is also the reply

	f.awaitRequests("custom", "failed", 2)
	f.awaitRequests("add", "ok", 2)
	f.awaitRequests("other", "ok", 1)
	f.awaitRequests("error", "rejected", 1)
	f.awaitMetric(0, "entity_delivery_errors_total", 1, `reason="indeterminate"`)
}
