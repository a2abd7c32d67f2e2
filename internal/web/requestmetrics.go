package web

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/web/budget"
)

// unknownRoute is the label of the requests that have no route. Their paths would be unbounded.
const unknownRoute = "unknown"

// requestMetrics counts the HTTP requests of a node.
type requestMetrics struct {
	total   *prometheus.CounterVec
	latency *prometheus.HistogramVec
}

func newRequestMetrics() *requestMetrics {
	var bounds []float64
	for _, bound := range status.LatencyBounds {
		if bound >= 100*time.Microsecond { // no request is faster, and each route has its own series
			bounds = append(bounds, bound.Seconds())
		}
	}
	return &requestMetrics{
		total: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "paxoskv_http_requests_total",
			Help: "HTTP requests, by route, status code and token name."}, []string{"route", "code", "token"}),
		latency: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "paxoskv_http_request_duration_seconds",
			Help: "Time until the header of an HTTP response, by route.", Buckets: append(bounds, time.Minute.Seconds())}, []string{"route"}),
	}
}

// routeLabel returns the label of a pattern of http.ServeMux.
func routeLabel(pattern string) string { return strings.Replace(pattern, "...", "", 1) }

// meteredWriter counts a request when its response begins, so a watch counts while it is open.
type meteredWriter struct {
	http.ResponseWriter
	metrics      *requestMetrics
	route, token string
	began        time.Duration
	isCounted    bool
}

// meter returns w for a request whose route is not known yet. The caller must call finish.
func (s *service) meter(w http.ResponseWriter, r *http.Request) *meteredWriter {
	return &meteredWriter{ResponseWriter: w, metrics: s.requests, route: unknownRoute, token: s.clientOf(r).Name, began: status.Monotonic()}
}

// Unwrap serves http.ResponseController.
func (w *meteredWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *meteredWriter) WriteHeader(code int) {
	w.count(code)
	w.ResponseWriter.WriteHeader(code)
}

func (w *meteredWriter) Write(p []byte) (int, error) {
	w.count(http.StatusOK)
	return w.ResponseWriter.Write(p)
}

// finish counts a response to which the handler has written nothing.
func (w *meteredWriter) finish() { w.count(http.StatusOK) }

func (w *meteredWriter) count(code int) {
	if w.isCounted {
		return
	}
	w.isCounted = true
	w.metrics.total.WithLabelValues(w.route, strconv.Itoa(code), w.token).Inc()
	w.metrics.latency.WithLabelValues(w.route).Observe((status.Monotonic() - w.began).Seconds())
}

// Handle registers a route, whose requests are counted under its pattern.
func (s *service) Handle(pattern string, h http.Handler) {
	s.mux.Handle(pattern, route{routeLabel(pattern), h})
}

// A route is a handler of the service's mux.
type route struct {
	label   string
	handler http.Handler
}

func (h route) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.(*meteredWriter).route = h.label
	h.handler.ServeHTTP(w, r)
}

// refuse responds with an error to a request that does not reach its route, and counts it.
func (s *service) refuse(w http.ResponseWriter, r *http.Request, err error) {
	metered := s.meter(w, r)
	if found, ok := s.routeOf(r.Method, r); ok {
		metered.route = found.label
	}
	WriteError(metered, r, err)
}

// http emits the metrics of the requests and the budgets. r is nil for the descriptions.
func (o output) http(r *resources) {
	byBudget := []string{"budget", "token"}
	ratio := prometheus.NewDesc("paxoskv_http_budget_usage_ratio",
		"Part of an HTTP budget that a token uses. Tokens under their shares can raise the sum above 1.", byBudget, nil)
	refusals := prometheus.NewDesc("paxoskv_http_budget_refusals_total", "Claims of a token that an HTTP budget has refused.", byBudget, nil)
	var watches, waiters values
	if o.descriptions != nil {
		requests := newRequestMetrics()
		requests.total.Describe(o.descriptions)
		requests.latency.Describe(o.descriptions)
		o.descriptions <- ratio
		o.descriptions <- refusals
	} else {
		r.requests.total.Collect(o.metrics)
		r.requests.latency.Collect(o.metrics)
		for _, b := range r.budgets.All() {
			for token, u := range b.Usages() {
				o.metrics <- prometheus.MustNewConstMetric(ratio, prometheus.GaugeValue, float64(u.Used)/float64(b.Limit()), b.Name(), token)
				o.metrics <- prometheus.MustNewConstMetric(refusals, prometheus.CounterValue, float64(u.Refusals), b.Name(), token)
			}
		}
		watches, waiters = usedByToken(r.watches), usedByToken(r.waiters)
	}
	o.gauges("http_watches", "Open HTTP watches on this node.", "token", watches)
	o.gauges("http_lock_waiters", "HTTP requests that wait for a lock on this node.", "token", waiters)
}

func usedByToken(b *budget.Budget) values {
	used := make(values)
	for token, u := range b.Usages() {
		used[token] = float64(u.Used)
	}
	return used
}
