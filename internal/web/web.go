// Package web is what a node serves by HTTP: metrics for Prometheus, its health, and a
// read-only JSON API. It works from the start of the store on, so that it can show why
// there is no quorum.
package web

import (
	"net/http"
	"net/http/pprof"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/paxoskv/paxoskv/internal/page"
	"github.com/paxoskv/paxoskv/internal/store"
)

// Handler serves the state of a store. It changes nothing. With profiles it also serves those of Go
// at /debug/pprof/. They slow the node down while they run, and show its command line.
func Handler(s *store.Store, profiles bool) http.Handler {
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
