// Package metrics exposes the state of a node to Prometheus.
package metrics

import (
	"net/http"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/internal/serve/web/budget"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// A Source has what the metrics of a node are read from.
type Source struct {
	Store *bucket.Store
	HTTP  HTTP
	// ShowsKeys adds the metrics whose labels have parts of keys.
	ShowsKeys bool
}

// Handler returns the handler of /metrics, which adds the metrics of Go and of the process.
func Handler(s Source) http.Handler {
	r := prometheus.NewRegistry()
	r.MustRegister(newCollector(s), collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return promhttp.HandlerFor(r, promhttp.HandlerOpts{})
}

// newCollector returns the collector for a store. Members, files and token names may be label
// values. Keys, processes and other nodes may not, because their cardinality is unbounded. A report
// limits the number of prefixes.
func newCollector(s Source) *collector {
	c := &collector{}
	c.source.Store(&s)
	return c
}

type collector struct{ source atomic.Pointer[Source] }

// Describe implements prometheus.Collector.
func (*collector) Describe(ch chan<- *prometheus.Desc) {
	o := output{descriptions: ch}
	o.report(&status.Report{})
	o.usage(status.Census{})
	o.stats(&status.Stats{})
	o.http(HTTP{Requests: NewRequests(), Budgets: new(budget.Set), Watches: new(budget.Budget), Waiters: new(budget.Budget)})
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(ch chan<- prometheus.Metric) {
	o, s := output{metrics: ch}, c.source.Load()
	r := report.Current(s.Store)
	if !s.ShowsKeys {
		r.Usage.Prefixes = nil
	}
	o.report(&r)
	o.usage(r.Usage)
	o.stats(&s.Store.Driver.Stats)
	o.http(s.HTTP)
}
