// Package web implements a node's HTTP interface: Prometheus metrics, health checks, the status
// page and the JSON API. It is available as soon as the store starts, so that it can show why there
// is no quorum.
package web

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/paxoskv/paxoskv/internal/serve/web/health"
	"github.com/paxoskv/paxoskv/internal/serve/web/metrics"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/stopstate"
)

// Options selects the optional routes of a Handler.
type Options struct {
	// Profiles is nil, or serves the routes of net/http/pprof. Only the command may import that
	// package, because it also registers them with http.DefaultServeMux.
	Profiles http.Handler
	// WriteToken, unless it is blank, enables writes and /v1/watch for clients that send it as a
	// bearer token. They may also read.
	WriteToken string
	// OwnAuthentication lets every client read, because the caller has authenticated it.
	OwnAuthentication bool
}

// service is the state that the routes of a Handler share.
type service struct {
	*resources
	mux http.ServeMux
	// writeToken is empty if only tokens of the access file may write.
	writeToken string
	// hasOwnAuthentication is Options.OwnAuthentication.
	hasOwnAuthentication bool
	rejections           logLimit
}

// Handler returns the HTTP handler of a store. It serves keys and values only to clients that have
// the write token, or that a Server or the caller has authenticated.
func Handler(store *bucket.Store, o Options) http.Handler { return newService(store, o) }

func newService(store *bucket.Store, o Options) *service {
	s := &service{resources: resourcesOf(store), writeToken: strings.TrimSpace(o.WriteToken), hasOwnAuthentication: o.OwnAuthentication}
	s.serveAll(s, o)
	s.mux.Handle(anyRequest, endpoint(s.serveUnrouted))
	return s
}

func (s *service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("X-Content-Type-Options", "nosniff") // keys and values may be any text
	if s.store.StopState.Phase() != stopstate.NotStopping {
		w.Header().Set("Connection", "close") // a load balancer then selects another node
	}
	literal, err := withLiteralKey(r)
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	metered := s.meter(paced(w), r)
	s.mux.ServeHTTP(metered, literal)
	metered.finish()
}

// A router is a service, or in tests a list of the routes.
type router interface {
	Handle(pattern string, h http.Handler)
}

func (s *service) serveAll(m router, o Options) {
	m.Handle("GET /metrics", accepting(s.reporting(s.metricsHandler()), "name[]"))
	m.Handle("GET /livez", accepting(health.Liveness(s.store, s.readsAll), "verbose"))
	m.Handle("GET /readyz", accepting(health.Readiness(s.store, s.readsAll), "verbose"))
	s.servePage(m)
	s.serveAPI(m)
	s.serveWrites(m)
	s.serveText(m)
	if o.Profiles != nil {
		s.serveProfiles(m, o.Profiles)
	}
}

// metricsHandler returns the handler of /metrics. Only clients that may read all keys get their
// prefixes.
func (s *service) metricsHandler() http.Handler {
	source := MetricsOf(s.store)
	withoutKeys := metrics.Handler(source)
	source.ShowsKeys = true
	withKeys := metrics.Handler(source)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !s.readsAll(r) {
			withoutKeys.ServeHTTP(w, r)
			return
		}
		withKeys.ServeHTTP(w, r)
	})
}

// reporting returns h with the claim for a report of the node's state.
func (s *service) reporting(h http.Handler) http.Handler {
	return s.costing(s.memory.reports, reportBytes, h)
}

func (s *service) serveProfiles(all router, profiles http.Handler) {
	m := http.NewServeMux()
	all.Handle("GET /debug/pprof/", s.showingKeys(m))
	m.Handle("GET /debug/pprof/", accepting(s.reporting(profiles), "debug", "gc", "seconds"))
	m.Handle("GET /debug/pprof/cmdline", endpoint(func(_ http.ResponseWriter, r *http.Request) error {
		return fmt.Errorf("%w %q: the command line can contain secrets", errUnknownRoute, r.URL.Path)
	}))
	m.Handle("GET /debug/pprof/profile", accepting(profiles, "debug", "seconds"))
	m.Handle("GET /debug/pprof/symbol", s.reporting(profiles)) // its query is a list of addresses
	m.Handle("GET /debug/pprof/trace", accepting(profiles, "debug", "seconds"))
}
