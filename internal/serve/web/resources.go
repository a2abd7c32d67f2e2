package web

import (
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/internal/serve/web/budget"
	"github.com/paxoskv/paxoskv/internal/serve/web/metrics"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// resources has the budgets and the metrics that all handlers of a store share.
type resources struct {
	once  sync.Once
	store *bucket.Store

	memory                  *memory
	watches, waiters, pages *budget.Budget
	sessions                *sessionCount
	requests                *metrics.Requests
	refusals                logLimit

	// budgets has all of them, including those of the store's Server. That makes them visible
	// in the metrics, the status report and the log.
	budgets budget.Set
}

// resourcesOf returns the resources of a store.
func resourcesOf(store *bucket.Store) *resources {
	r := bucket.Shared[resources](store)
	r.once.Do(func() {
		r.store, r.requests = store, metrics.NewRequests()
		r.budgets.OnRefusal = r.logRefusal
		r.memory = newMemory(store.Driver.Limits().UnderWay, &r.budgets)
		r.watches = r.budgets.Add(budget.OfCount("watches", maxWatches, "watch a prefix instead of single keys"))
		r.waiters = r.budgets.Add(budget.OfCount("waiters", maxWaiters, ""))
		r.pages = r.budgets.Add(budget.OfCount("pages", maxViewers, "close a status page"))
		r.sessions = newSessionCount(store, r.budgets.Add(budget.OfCount("sessions", maxSessions, "close some")))
		report.AddSource(store, r.budgets.Report)
	})
	return r
}

// MetricsOf returns the source of a store's metrics, including those of all its handlers.
func MetricsOf(store *bucket.Store) metrics.Source {
	r := resourcesOf(store)
	return metrics.Source{Store: store,
		HTTP: metrics.HTTP{Requests: r.requests, Budgets: &r.budgets, Watches: r.watches, Waiters: r.waiters}}
}

func (r *resources) logRefusal(token string, b status.Budget) {
	if omitted, ok := r.refusals.admit(b.Name+" "+token, time.Now()); ok {
		r.store.Driver.Logger().Warn("HTTP budget exhausted", "budget", b.Name, "token", token,
			"largest_user", b.Token, "its_percent", status.Percent(b.TokenUsed, b.Limit), "omitted", omitted)
	}
}
