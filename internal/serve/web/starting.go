package web

import (
	"fmt"
	"net/http"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/web/health"
)

// shortStart is how long after Listen a request waits for the start, so that a client may send one
// as soon as the port is open. A longer start is a load of much data, during which clients must get
// a quick refusal and use another node. Tests change it.
var shortStart = defaultTimeout

// Starting responds for a node whose store has not started yet, which takes minutes with much data.
// It is the result of driver.StartActivity, which reveals no data and so needs no authentication.
type Starting string

func (activity Starting) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Connection", "close") // a load balancer then selects another node
	switch text := "starting, and " + string(activity); r.URL.Path {
	case "/livez":
		health.AtStart(true, text).ServeHTTP(w, r) // a restart would repeat the load
	case "/readyz":
		health.AtStart(false, text).ServeHTTP(w, r)
	default:
		WriteError(w, r, fmt.Errorf("%w: the node is %s; use another node, or retry later", status.ErrClosed, text))
	}
}

// DescribeStart makes the responses before Serve show what the node does with its storage.
func (s *Server) DescribeStart(storage disk.Store) {
	if s != nil {
		s.storage.Store(&storage)
	}
}

// dispatch passes a request to the handler of Serve, or to Starting until there is one.
func (s *Server) dispatch(w http.ResponseWriter, r *http.Request) {
	if s.handler.Load() == nil && !s.awaitStart(paced(w), r) {
		return
	}
	(*s.handler.Load()).ServeHTTP(w, r)
}

// awaitStart reports whether Serve is called within shortStart, and otherwise responds. /livez does
// not wait, because it passes either way.
func (s *Server) awaitStart(w http.ResponseWriter, r *http.Request) bool {
	release, err := s.listener.Admit(w, r, identify(r, s.tokens, s.access).Client)
	defer release()
	if err == nil && r.URL.Path != "/livez" { // the error would be a 503 too
		<-s.starting.Done()
	}
	if s.handler.Load() != nil {
		return true
	}
	Starting(driver.StartActivity(*s.storage.Load())).ServeHTTP(w, r)
	return false
}
