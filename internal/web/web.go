// Package web implements a node's HTTP interface: Prometheus metrics, health checks, the status page and the JSON
// API. It is available as soon as the store starts, so that it can show why there is no quorum.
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

// Options selects the optional routes of a Handler.
type Options struct {
	// Profiles serves Go profiles at /debug/pprof/. Profiling slows the node down and exposes its command line.
	Profiles bool
	// WriteToken, unless it is blank, enables writes and watches for clients that send it as a bearer token.
	WriteToken string
}

// Handler returns the HTTP handler of a store. It does not authenticate reads: Server does.
func Handler(s *bucket.Store, o Options) http.Handler {
	metrics := prometheus.NewRegistry()
	metrics.MustRegister(Collector(s), collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	m := http.NewServeMux()
	m.Handle("GET /metrics", promhttp.HandlerFor(metrics, promhttp.HandlerOpts{}))
	m.Handle("GET /livez", healthHandler(s, livenessChecks))
	m.Handle("GET /readyz", readinessHandler(s))
	m.Handle("GET /", page.Handler(s))
	serveAPI(m, s)
	serveWrites(m, s, o.WriteToken)
	if o.Profiles {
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
