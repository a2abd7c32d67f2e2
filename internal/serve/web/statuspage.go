package web

import (
	"net/http"

	"github.com/paxoskv/paxoskv/internal/serve/web/page"
)

// maxViewers is the budget for open status pages.
const maxViewers = 128

// servePage registers the routes of the status page. Its files are for every token, and it requests
// only what /rights allows.
func (s *service) servePage(m router) {
	h := page.Handler(s.store)
	m.Handle("GET /live", s.describingCluster(s.viewing(accepting(h)), s.viewing(accepting(page.StateWithoutKeys(s.store)))))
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

// viewing returns h with the claim for an open status page.
func (s *service) viewing(h endpoint) endpoint {
	return func(w http.ResponseWriter, r *http.Request) error {
		a := s.memory.open(r.Context(), s.clientOf(r))
		defer a.close()
		if err := a.count(s.pages); err != nil {
			return err
		}
		return h(w, r)
	}
}

// lookingUp returns h with the claim for a lookup, which parses a key and may find the largest
// value on each member. It formats only short values.
func (s *service) lookingUp(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := replyFactor*s.store.Driver.Limits().Value + 2*conversionFactor*len(r.URL.RawQuery) // it also builds the Go value
		s.costing(s.memory.entries, n, h).ServeHTTP(w, r)
	})
}
