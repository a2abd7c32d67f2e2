package web

import (
	"fmt"
	"net/http"

	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/web/page"
)

// maxViewers is the number of open status pages of a handler.
const maxViewers = 128

var errTooManyViewers = fmt.Errorf("%w: %d status pages are open already; close one, or use another node", status.ErrBusy, maxViewers)

// servePage registers the routes of the status page. Its files are for every token, and it requests only what /rights allows.
func (s *service) servePage(m router) {
	h := page.Handler(s.store)
	m.Handle("GET /live", s.showingKeys(limited(maxViewers, errTooManyViewers, accepting(h))))
	m.Handle("GET /key", s.showingKeys(accepting(s.lookingUp(h), "term")))
	m.Handle("GET /rights", accepting(http.HandlerFunc(serveRights)))
	m.Handle("GET /list", s.route(servePageList, "bucket", "prefix", "term", "after"))
	m.Handle(anyRead, endpoint(func(w http.ResponseWriter, r *http.Request) error {
		if !page.HasFile(r.URL.Path) {
			return s.serveUnrouted(w, r)
		}
		return accepting(h)(w, r)
	}))
}

// lookingUp returns h with the claim for a lookup, which parses a key and may find the largest value on each member. It
// formats only short values.
func (s *service) lookingUp(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := replyFactor*s.store.Limits().Value + 2*conversionFactor*len(r.URL.RawQuery) // it also builds the Go value
		s.memory.costing(&s.memory.entries, n, h).ServeHTTP(w, r)
	})
}
