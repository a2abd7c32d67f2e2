package web

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/paxoskv/paxoskv/internal/serve/web/budget"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// MaxWatches is the number of concurrent watches of a handler.
const MaxWatches = maxWatches

// SetWatchTimes changes the heartbeat interval and the stall timeout for a test that is not
// parallel.
func SetWatchTimes(t testing.TB, heartbeat, stall time.Duration) {
	oldHeartbeat, oldStall := heartbeatInterval, stallTimeout
	heartbeatInterval, stallTimeout = heartbeat, stall
	t.Cleanup(func() { heartbeatInterval, stallTimeout = oldHeartbeat, oldStall })
}

// SetShortStart changes how long requests wait for a start, for a test that is not parallel.
func SetShortStart(t testing.TB, d time.Duration) {
	old := shortStart
	shortStart = d
	t.Cleanup(func() { shortStart = old })
}

// MaxConnections is the number of open connections of a Server.
const MaxConnections = maxConnections

// SetMaxSessions lowers the limit on sessions for a test that is not parallel.
func SetMaxSessions(t testing.TB, n int) {
	old := maxSessions
	maxSessions = n
	t.Cleanup(func() { maxSessions = old })
}

// MaxWaiters is the number of requests of a handler that may wait for locks.
const MaxWaiters = maxWaiters

// BudgetNames returns the name of each budget of a store.
func BudgetNames(store *bucket.Store) (names []string) {
	for _, b := range resourcesOf(store).budgets.All() {
		names = append(names, b.Name())
	}
	return names
}

func budgetOf(store *bucket.Store, name string) *budget.Budget {
	return resourcesOf(store).budgets.All()[slices.Index(BudgetNames(store), name)]
}

// BudgetState reports whether a token has made a claim on a budget, and whether the budget has
// refused or delayed one.
func BudgetState(store *bucket.Store, name, token string) (hasClaimed, isExhausted bool) {
	b := budgetOf(store, name)
	usages := b.Usages()
	_, hasClaimed = usages[token]
	for _, u := range usages {
		isExhausted = isExhausted || u.Refusals > 0
	}
	return hasClaimed, isExhausted || b.Waiting() > 0
}

// Occupy claims a budget for a token until it is refused, and releases it at the end of the test.
func Occupy(t testing.TB, store *bucket.Store, name, token string) {
	b := budgetOf(store, name)
	for {
		c, err := b.Try(budget.Client{Name: token, Clients: 2}, b.Limit()/8)
		if err != nil {
			return
		}
		t.Cleanup(c.Release)
	}
}

// Guarded returns the handler of a Server that has begun to serve.
func (s *Server) Guarded() http.Handler { return s.server.Handler }

type patterns []string

func (p *patterns) Handle(pattern string, _ http.Handler) { *p = append(*p, pattern) }

// Patterns returns the pattern of every route.
func Patterns(store *bucket.Store) []string {
	var all patterns
	(&service{resources: resourcesOf(store)}).serveAll(&all, Options{Profiles: http.DefaultServeMux})
	return all
}

// Reasons returns the reason of each kind of error response.
func Reasons() []string {
	var reasons []string
	for _, f := range failures {
		reasons = append(reasons, f.reason)
	}
	return reasons
}

// ServedConnections returns the number of connections with a request, on a Server without a store.
func ServedConnections(s *Server) (n int) {
	var all budget.Set
	s.listener.AddBudgetsTo(&all)
	for _, b := range all.All() {
		if b.Name() == "connections" {
			n = b.Usages()[otherClient].Used
		}
	}
	return n
}
