// Package page serves a node's status page: the cluster state, request latency, recently chosen and
// erased keys, and each member's record of a key. This package supplies the data; the browser
// renders it.
//
// All assets are embedded, and a strict Content-Security-Policy blocks everything else. Keys and
// values are untrusted: they are sent as JSON, and the scripts insert them only as text nodes.
package page

import (
	"embed"
	"io/fs"
	"net/http"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

//go:embed static
var static embed.FS

// contentSecurityPolicy allows only same-origin resources, and data: images for the generated icon.
const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// pages maps each store to its page, so that all handlers of a store share one history.
var pages sync.Map

// Handler returns the handler for a store's status page. The page uses only relative URLs, so it
// can be mounted under any path.
func Handler(s *bucket.Store) http.Handler {
	p := pageOf(s)
	p.isServed.Store(true)
	return p
}

// StateWithoutKeys returns the handler of /live for a viewer that may read no keys.
func StateWithoutKeys(s *bucket.Store) http.Handler {
	p := pageOf(s)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { p.serveEvents(w, r, false) })
}

// Record starts the history of a store's page before the first request for it. Until Handler is
// called, that costs a copy of a few counters per columnInterval. The store may still be starting.
func Record(s *bucket.Store) { pageOf(s) }

// pageOf returns the page of a store. The first call starts its history.
func pageOf(s *bucket.Store) *page {
	p, known := pages.LoadOrStore(s, newPage(s))
	if !known {
		go func() {
			p.(*page).recordHistory()
			pages.Delete(s)
		}()
	}
	return p.(*page)
}

// HasFile reports whether a URL path names the page, or one of its scripts and styles.
func HasFile(urlPath string) bool {
	_, err := fs.Stat(static, path.Join("static", urlPath))
	return err == nil
}

// page is the status page of one store.
type page struct {
	store    *bucket.Store
	mux      *http.ServeMux
	poller   poller
	activity activityPoller
	load     load
	stream   stream
	state    state
	// isServed is set by Handler.
	isServed atomic.Bool
}

func newPage(s *bucket.Store) *page {
	p := &page{store: s, mux: http.NewServeMux()}
	p.poller = poller{store: s, peers: make(map[string]*peerState)}
	p.activity.request = func(id hostID) (status.KindActivity, error) { return requestActivity(s.Driver, id) }
	p.load = *newLoad(&s.Driver.Stats)
	files, err := fs.Sub(static, "static")
	if err != nil {
		panic(err) // unreachable: the path is a valid constant
	}
	p.mux.Handle("GET /", http.FileServerFS(files))
	p.mux.HandleFunc("GET /live", func(w http.ResponseWriter, r *http.Request) { p.serveEvents(w, r, true) })
	p.mux.HandleFunc("GET /key", p.serveKey)
	return p
}

func (p *page) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", contentSecurityPolicy)
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-cache")
	p.mux.ServeHTTP(w, r)
}

// recordHistory records request load and peer disconnections until the store stops, whether or not
// the page is open.
func (p *page) recordHistory() {
	tick := time.NewTicker(columnInterval)
	defer tick.Stop()
	for {
		changed := p.store.Driver.Changed()
		p.poller.updateConnections(report.Membership(p.store), time.Now())
		if p.isServed.Load() {
			report.Of(p.store) // keeps the census recent for the next viewer, and logs kinds without a host
		}
		select {
		case <-changed:
		case <-tick.C:
			p.load.nextColumn()
		case <-p.store.Driver.Ended():
			return
		}
	}
}
