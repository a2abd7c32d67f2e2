package page

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// polledKind is a poller of the kind "orders", for a synctest bubble.
type polledKind struct {
	poller activityPoller
	report status.Report
	// replies has those of the nodes that reply. A request to any other node times out.
	replies  map[string]status.KindActivity
	requests atomic.Int64
}

func newPolledKind(t *testing.T, nodes ...string) *polledKind {
	p := &polledKind{replies: make(map[string]status.KindActivity)}
	for _, node := range nodes {
		p.report.EntityHosts = append(p.report.EntityHosts, status.EntityHost{Kind: "orders", Node: node})
		p.replies[node] = status.KindActivity{}
	}
	p.poller.request = func(id hostID) (status.KindActivity, error) {
		p.requests.Add(1)
		if reply, ok := p.replies[id.node]; ok {
			return reply, nil
		}
		time.Sleep(replyTimeout)
		return status.KindActivity{}, errNoActivity
	}
	t.Cleanup(func() { time.Sleep(2 * replyTimeout) })
	return p
}

// pollAfter polls once after a delay, and returns the kind as the page then shows it.
func (p *polledKind) pollAfter(delay time.Duration) kind {
	time.Sleep(delay)
	p.poller.pollDue(p.report.EntityHosts, time.Now())
	synctest.Wait()
	return kindsOf(p.report.EntityHosts, p.poller.current(time.Now()))[0]
}

func TestFailuresStayRecentAfterTheirRateAndTheirHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPolledKind(t, "a", "b")
		p.replies["b"] = status.KindActivity{Requests: 100, Failures: 10}
		k := p.pollAfter(0)
		require.Equal(t, sum{Partial: true}, k.Failed)
		require.Equal(t, []uint64{10, 0}, []uint64{k.Failures, k.RecentFailures}, "their time is unknown")

		p.replies["b"] = status.KindActivity{Requests: 140, Failures: 16}
		k = p.pollAfter(2 * time.Second)
		require.Equal(t, []sum{{Value: 20}, {Value: 3}}, []sum{k.Requests, k.Failed})
		for range rateWindow / pollInterval {
			k = p.pollAfter(pollInterval)
		}
		require.Zero(t, k.Failed)

		p.report.EntityHosts = p.report.EntityHosts[:1]
		require.EqualValues(t, 6, p.pollAfter(failureRetention/2).RecentFailures)
		require.Zero(t, p.pollAfter(failureRetention/2).RecentFailures)
	})
}

func TestNoRateSpansRestartOrGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPolledKind(t, "a")
		p.replies["a"] = status.KindActivity{Requests: 100, Failures: 10}
		p.pollAfter(0)
		p.replies["a"] = status.KindActivity{Requests: 5, Failures: 2}
		k := p.pollAfter(pollInterval)
		require.Equal(t, sum{Partial: true}, k.Requests)
		require.EqualValues(t, 2, k.RecentFailures)

		p.replies["a"] = status.KindActivity{Requests: 500, Failures: 200}
		k = p.pollAfter(time.Hour)
		require.Equal(t, sum{Partial: true}, k.Requests)
		require.Zero(t, k.RecentFailures)
	})
}

func TestSlowHostIsUnknownAndDelaysNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPolledKind(t, "a", "b")
		p.replies["a"], p.replies["b"] = status.KindActivity{Running: 1}, status.KindActivity{Running: 2}
		require.Equal(t, sum{Value: 3}, p.pollAfter(0).Running)

		delete(p.replies, "b")
		began := time.Now()
		p.pollAfter(time.Minute)
		k := p.pollAfter(pollInterval)
		require.Equal(t, time.Minute+pollInterval, time.Since(began))
		require.Equal(t, sum{Value: 1, Partial: true}, k.Running)
		require.Equal(t, []host{{Node: "a"}, {Node: "b", Unknown: true}}, k.Hosts)
		require.EqualValues(t, 3+2, p.requests.Load(), "b has only one request in flight")
	})
}

func TestPollsOfManyHostsAreBoundedAndReachAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var nodes []string
		for i := range 3 * maxActivityPolls {
			nodes = append(nodes, fmt.Sprint(i))
		}
		p := newPolledKind(t, nodes...)
		for round := range 12 {
			k := p.pollAfter(pollInterval)
			require.LessOrEqual(t, p.requests.Swap(0), int64(maxActivityPolls))
			require.Equal(t, round < 2, k.Running.Partial, round)
			require.Equal(t, round < 6, k.Requests.Partial, round)
		}
	})
}

func TestOnlyOkWithMapIsActivity(t *testing.T) {
	ok := etf.Atom("ok")
	a, err := parseActivity(etf.Tuple{ok, etf.Map{etf.Atom("running"): 3, etf.Atom("future"): 1}})
	require.NoError(t, err)
	require.Equal(t, status.KindActivity{Running: 3}, a)
	for _, reply := range []etf.Term{
		etf.Tuple{etf.Atom("error"), etf.Atom("bad_request")}, // an old host
		ok, etf.Tuple{ok, 1}, etf.Tuple{etf.List{}, etf.Map{}}, etf.Tuple{ok, etf.Map{etf.Atom("requests"): -1}},
	} {
		_, err := parseActivity(reply)
		require.Error(t, err, reply)
	}
}
