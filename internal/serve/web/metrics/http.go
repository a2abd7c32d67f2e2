package metrics

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/web/budget"
)

// HTTP has what the metrics of a node's HTTP interface are read from.
type HTTP struct {
	Requests *Requests
	Budgets  *budget.Set
	// Watches and Waiters are the budgets that also have gauges of their own.
	Watches, Waiters *budget.Budget
}

// Requests counts the HTTP requests of a node.
type Requests struct {
	total   *prometheus.CounterVec
	latency *prometheus.HistogramVec
}

// NewRequests returns counters that are zero.
func NewRequests() *Requests {
	var bounds []float64
	for _, bound := range status.LatencyBounds {
		if bound >= 100*time.Microsecond { // no request is faster, and each route has its own series
			bounds = append(bounds, bound.Seconds())
		}
	}
	return &Requests{
		total: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "paxoskv_http_requests_total",
			Help: "HTTP requests, by route, status code and token name."}, []string{"route", "code", "token"}),
		latency: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "paxoskv_http_request_duration_seconds",
			Help: "Time until the header of an HTTP response, by route.", Buckets: append(bounds, time.Minute.Seconds())}, []string{"route"}),
	}
}

// Count records a request whose response has begun after latency.
func (r *Requests) Count(route, token string, code int, latency time.Duration) {
	r.total.WithLabelValues(route, strconv.Itoa(code), token).Inc()
	r.latency.WithLabelValues(route).Observe(latency.Seconds())
}

// http emits the metrics of the requests and the budgets. For the descriptions, h has no budgets.
func (o output) http(h HTTP) {
	o.include(h.Requests.total)
	o.include(h.Requests.latency)
	ratio := o.describe("http_budget_usage_ratio",
		"Part of an HTTP budget that a token uses. Tokens under their shares can raise the sum above 1.", "budget", "token")
	refusals := o.describe("http_budget_refusals_total", "Claims of a token that an HTTP budget has refused.", "budget", "token")
	for _, b := range h.Budgets.All() {
		for token, u := range b.Usages() {
			o.metrics <- prometheus.MustNewConstMetric(ratio, prometheus.GaugeValue, float64(u.Used)/float64(b.Limit()), b.Name(), token)
			o.metrics <- prometheus.MustNewConstMetric(refusals, prometheus.CounterValue, float64(u.Refusals), b.Name(), token)
		}
	}
	o.gauges("http_watches", "Open HTTP watches on this node.", "token", usedByToken(h.Watches))
	o.gauges("http_lock_waiters", "HTTP requests that wait for a lock on this node.", "token", usedByToken(h.Waiters))
}

func usedByToken(b *budget.Budget) values {
	used := make(values)
	for token, u := range b.Usages() {
		used[token] = float64(u.Used)
	}
	return used
}
