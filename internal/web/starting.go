package web

import (
	"fmt"
	"net/http"

	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/web/health"
)

// shortStart is how long after Listen a request waits for the start, so that a client may send one
// as soon as the port is open. A longer start is a load of much data, during which clients must get
// a quick refusal and use another node. Tests change it.
var shortStart = defaultTimeout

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
	if s.handler.Load() == nil && !s.awaitStart(paced(w), r) {
		return
	}
	(*s.handler.Load()).ServeHTTP(w, r)
}

// awaitStart reports whether Serve is called within shortStart, and otherwise responds. /livez does
// not wait, because it passes either way.
func (s *Server) awaitStart(w http.ResponseWriter, r *http.Request) bool {
	release, err := s.listener.Admit(w, r, identify(r, s.tokens, s.access.WriteToken).Client)
	defer release()
	if err == nil && r.URL.Path != "/livez" { // the error would be a 503 too
		<-s.starting.Done()
	}
	if s.handler.Load() != nil {
		return true
	}
	ServeStarting(w, r)
	return false
}
