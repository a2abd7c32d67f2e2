package main

import (
	"net/http"
	_ "net/http/pprof" // registers /debug/pprof/ with http.DefaultServeMux

	"github.com/paxoskv/paxoskv/cmd/node/config"
)

// profileHandler returns the handler for the requests below /debug/pprof/, or nil without --pprof.
// Profiling slows the node down. Package web omits the route with the command line.
func profileHandler(cfg config.Web) http.Handler {
	if !cfg.Pprof {
		return nil
	}
	return http.DefaultServeMux
}
