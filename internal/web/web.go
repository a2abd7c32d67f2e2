// Package web implements a node's HTTP interface: Prometheus metrics, health checks, the status page and the JSON
// API. It is available as soon as the store starts, so that it can show why there is no quorum.
package web

import (
	"net/http"
	"net/http/pprof"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/paxoskv/paxoskv/internal/bucket"
)

// Options selects the optional routes of a Handler.
type Options struct {
	// Profiles serves Go profiles at /debug/pprof/. Profiling slows the node down and exposes its command line.
	Profiles bool
	// WriteToken, unless it is blank, enables writes and /v1/watch for clients that send it as a bearer token.
	WriteToken string
}

// service is the state that the routes of a Handler share.
type service struct {
	store  *bucket.Store
	memory *memory
	mux    http.ServeMux
	// writeToken is empty if only tokens of the access file may write.
	writeToken       string
	rejections       rejections
	sessions         sessionCount
	watches, waiters gauge
}

// Handler returns the HTTP handler of a store. It does not authenticate reads: Server does.
func Handler(store *bucket.Store, o Options) http.Handler {
	s := &service{store: store, memory: newMemory(store.Limits().UnderWay), writeToken: strings.TrimSpace(o.WriteToken)}
	s.serveAll(&s.mux, o)
	s.mux.Handle(anyRequest, endpoint(s.serveUnrouted))
	return endpoint(func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("X-Content-Type-Options", "nosniff") // keys and values may be any text
		if store.StopPhase() != bucket.NotStopping {
			w.Header().Set("Connection", "close") // a load balancer then selects another node
		}
		r, err := withLiteralKey(r)
		if err == nil {
			s.mux.ServeHTTP(paced(w), r)
		}
		return err
	})
}

// A router is an http.ServeMux, or in tests a list of the routes.
type router interface {
	Handle(pattern string, h http.Handler)
}

func (s *service) serveAll(m router, o Options) {
	metrics := prometheus.NewRegistry()
	metrics.MustRegister(Collector(s.store), collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	m.Handle("GET /metrics", accepting(s.reporting(promhttp.HandlerFor(metrics, promhttp.HandlerOpts{})), "name[]"))
	m.Handle("GET /livez", accepting(healthHandler(s.store, checkLiveness), "verbose"))
	m.Handle("GET /readyz", accepting(healthHandler(s.store, checkReadiness), "verbose"))
	s.servePage(m)
	s.serveAPI(m)
	s.serveWrites(m)
	s.serveText(m)
	if o.Profiles {
		s.serveProfiles(m)
	}
}

// reporting returns h with the claim for a report of the node's state.
func (s *service) reporting(h http.Handler) http.Handler {
	return s.memory.costing(&s.memory.reports, reportBytes, h)
}

func (s *service) serveProfiles(all router) {
	m := http.NewServeMux()
	all.Handle("GET /debug/pprof/", s.showingKeys(m))
	m.Handle("GET /debug/pprof/", accepting(s.reporting(http.HandlerFunc(pprof.Index)), "debug", "gc", "seconds"))
	m.Handle("GET /debug/pprof/cmdline", accepting(http.HandlerFunc(pprof.Cmdline)))
	m.Handle("GET /debug/pprof/profile", accepting(http.HandlerFunc(pprof.Profile), "debug", "seconds"))
	m.Handle("GET /debug/pprof/symbol", s.reporting(http.HandlerFunc(pprof.Symbol))) // its query is a list of addresses
	m.Handle("GET /debug/pprof/trace", accepting(http.HandlerFunc(pprof.Trace), "debug", "seconds"))
}
