package web

import (
	"slices"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/report"
	"github.com/paxoskv/paxoskv/internal/status"
)

// resources has the budgets and the metrics that all handlers of a store share.
type resources struct {
	once  sync.Once
	store *bucket.Store

	memory                  *memory
	watches, waiters, pages *budget
	sessions                *sessionCount
	requests                *requestMetrics
	refusals                logLimit

	mu sync.Mutex
	// budgets has all of them, including those of the store's Server.
	budgets []*budget
}

// resourcesOf returns the resources of a store.
func resourcesOf(store *bucket.Store) *resources {
	r := bucket.Shared[resources](store)
	r.once.Do(func() {
		r.store, r.requests = store, newRequestMetrics()
		r.memory = newMemory(store.Driver.Limits().UnderWay, r.add)
		r.watches = r.add(&budget{name: "watches", limit: maxWatches, isCount: true, advice: "watch a prefix instead of single keys"})
		r.waiters = r.add(&budget{name: "waiters", limit: maxWaiters, isCount: true})
		r.pages = r.add(&budget{name: "pages", limit: maxViewers, isCount: true, advice: "close a status page"})
		r.sessions = newSessionCount(store, r.add(&budget{name: "sessions", limit: maxSessions, isCount: true, advice: "close some"}))
		report.AddSource(store, r.addTo)
	})
	return r
}

// add makes a new budget visible in the metrics, the status report and the log, and returns it.
func (r *resources) add(b *budget) *budget {
	r.mu.Lock()
	defer r.mu.Unlock()
	b.onRefusal = r.logRefusal
	r.budgets = append(r.budgets, b)
	return b
}

func (r *resources) allBudgets() []*budget {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.budgets)
}

// addTo adds the budgets that are in use to a status report.
func (r *resources) addTo(to *status.Report) {
	for _, b := range r.allBudgets() {
		if state := b.report(); state.Used > 0 {
			to.Budgets = append(to.Budgets, state)
		}
	}
}

func (r *resources) logRefusal(refused refusal) {
	b := refused.budget
	if omitted, ok := r.refusals.admit(b.Name+" "+refused.token, time.Now()); ok {
		r.store.Driver.Logger().Warn("HTTP budget exhausted", "budget", b.Name, "token", refused.token,
			"largest_user", b.Token, "its_percent", status.Percent(b.TokenUsed, b.Limit), "omitted", omitted)
	}
}
