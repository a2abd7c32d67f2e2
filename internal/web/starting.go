package web

import (
	"fmt"
	"net/http"

	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/web/health"
)

var errStarting = fmt.Errorf("%w: the node is starting, and loads its data; use another node, or retry later", status.ErrClosed)

// ServeStarting responds for a node whose store has not started yet, which takes minutes with much
// data. The response is constant, so it needs no authentication.
func ServeStarting(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Connection", "close") // a load balancer then selects another node
	switch r.URL.Path {
	case "/livez":
		health.LivenessAtStart.ServeHTTP(w, r)
	case "/readyz":
		health.ReadinessAtStart.ServeHTTP(w, r)
	default:
		WriteError(w, r, errStarting)
	}
}

// dispatch passes a request to the handler of Serve, or to ServeStarting until there is one.
func (s *Server) dispatch(w http.ResponseWriter, r *http.Request) {
	if h := s.handler.Load(); h != nil {
		(*h).ServeHTTP(w, r)
		return
	}
	w = paced(w)
	release, _ := s.listener.Admit(w, r, identify(r, s.tokens, s.access.WriteToken).Client) // its error is a 503 too
	defer release()
	ServeStarting(w, r)
}
