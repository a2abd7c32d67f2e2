package web

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/paxoskv/paxoskv/internal/serve/web/page"
)

// The patterns that match every path.
const anyRequest, anyRead = "/", "GET /"

// routeMethods are the methods that some route has.
var routeMethods = []string{http.MethodGet, http.MethodHead, http.MethodPut, http.MethodPost, http.MethodDelete}

// serveUnrouted fails a request that has no route. http.ServeMux would respond in plain text, and
// would allow a GET of every path because of the status page's pattern.
func (s *service) serveUnrouted(w http.ResponseWriter, r *http.Request) error {
	w.(*meteredWriter).route = unknownRoute
	var methods []string
	for _, method := range routeMethods {
		if _, ok := s.routeOf(method, r); ok {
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

// routeOf returns the route that the path of r has with a method, and whether there is one.
func (s *service) routeOf(method string, r *http.Request) (route, bool) {
	h, pattern := s.mux.Handler(&http.Request{Method: method, Host: r.Host, URL: r.URL})
	found, isRoute := h.(route) // unlike a redirection, or serveUnrouted
	return found, isRoute && (pattern != anyRead || page.HasFile(r.URL.Path))
}
