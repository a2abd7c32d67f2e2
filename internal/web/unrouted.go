package web

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/paxoskv/paxoskv/internal/web/page"
)

// The patterns that match every path.
const anyRequest, anyRead = "/", "GET /"

// routeMethods are the methods that some route has.
var routeMethods = []string{http.MethodGet, http.MethodHead, http.MethodPut, http.MethodPost, http.MethodDelete}

// serveUnrouted fails a request that has no route. http.ServeMux would respond in plain text, and
// would allow a GET of every path because of the status page's pattern.
func (s *service) serveUnrouted(w http.ResponseWriter, r *http.Request) error {
	var methods []string
	for _, method := range routeMethods {
		if s.hasRoute(method, r) {
			methods = append(methods, method)
		}
	}
	if len(methods) == 0 {
		return fmt.Errorf("%w %.300q: /v1/openapi.json lists the routes", errUnknownRoute, r.URL.Path)
	}
	allowed := strings.Join(methods, ", ")
	w.Header().Set("Allow", allowed)
	return fmt.Errorf("%w: this path takes %s, not %.40s", errMethod, allowed, r.Method)
}

// hasRoute reports whether the path of r has a route with a method.
func (s *service) hasRoute(method string, r *http.Request) bool {
	h, pattern := s.mux.Handler(&http.Request{Method: method, Host: r.Host, URL: r.URL})
	if pattern == anyRead {
		return page.HasFile(r.URL.Path)
	}
	_, isRoute := h.(endpoint) // and no redirection
	return isRoute && pattern != anyRequest
}
