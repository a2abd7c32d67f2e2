// Package web implements a node's HTTP interface: Prometheus metrics, health checks, the status page and a read-only
// JSON API. It is available as soon as the store starts, so that it can show why there is no quorum.
package web

import (
	"net/http"
	"net/http/pprof"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/web/page"
)

// Handler returns the read-only HTTP handler of a store. If profiles is set, it also serves Go profiles at
// /debug/pprof/. Profiling slows the node down and exposes its command line.
func Handler(s *bucket.Store, profiles bool) http.Handler {
	metrics := prometheus.NewRegistry()
	metrics.MustRegister(Collector(s), collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	m := http.NewServeMux()
	m.Handle("GET /metrics", promhttp.HandlerFor(metrics, promhttp.HandlerOpts{}))
	m.Handle("GET /livez", healthHandler(s, livenessChecks))
	m.Handle("GET /readyz", readinessHandler(s))
	m.Handle("GET /", page.Handler(s))
	serveAPI(m, s)
	if profiles {
		m.HandleFunc("GET /debug/pprof/", pprof.Index)
		m.HandleFunc("GET /debug/pprof/cmdline", pprof.Cmdline)
		m.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		m.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
		m.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Content-Type-Options", "nosniff") // keys and values may be any text
		m.ServeHTTP(w, r)
	})
}
