package web

import (
	"net/http"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/web/metrics"
)

// unknownRoute is the label of the requests that have no route. Their paths would be unbounded.
const unknownRoute = "unknown"

// routeLabel returns the label of a pattern of http.ServeMux.
func routeLabel(pattern string) string { return strings.Replace(pattern, "...", "", 1) }

// meteredWriter counts a request when its response begins, so a watch counts while it is open.
type meteredWriter struct {
	http.ResponseWriter
	requests     *metrics.Requests
	route, token string
	began        time.Duration
	isCounted    bool
}

// meter returns w for a request whose route is not known yet. The caller must call finish.
func (s *service) meter(w http.ResponseWriter, r *http.Request) *meteredWriter {
	return &meteredWriter{ResponseWriter: w, requests: s.requests, route: unknownRoute, token: s.clientOf(r).Name, began: status.Monotonic()}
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
	w.requests.Count(w.route, w.token, code, status.Monotonic()-w.began)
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
