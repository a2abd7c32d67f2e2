// Package page is the live page of a node: its cluster, how long requests take, what was
// chosen and erased and why, and what every member holds of a key. The page draws; this
// package sends it what it draws.
//
// Everything that the browser loads is embedded, and a strict Content-Security-Policy lets
// it load nothing else. Keys and values are anybody's text: they leave here as JSON, and
// the page puts them in as text only.
package page

import (
	"embed"
	"io/fs"
	"net/http"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/store"
)

//go:embed static
var static embed.FS

// policy lets the page load what comes from here, and its icon, which it draws itself.
const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// pages has the one page of each store, which gathers the last ten minutes from its first
// Handler on.
var pages sync.Map

// Handler serves the live page of a store. All its addresses are relative, so that it can
// be put under any path.
func Handler(s *store.Store) http.Handler {
	p, known := pages.LoadOrStore(s, newPage(s))
	if !known {
		go func() {
			p.(*page).recordHistory()
			pages.Delete(s)
		}()
	}
	return p.(*page)
}

// page is the live page of a store.
type page struct {
	store  *store.Store
	mux    *http.ServeMux
	poller poller
	load   load
	stream stream
	state  state
}

func newPage(s *store.Store) *page {
	p := &page{store: s, mux: http.NewServeMux()}
	p.poller = poller{store: s, peers: make(map[string]*peerState)}
	p.load = *newLoad(&s.Stats)
	files, err := fs.Sub(static, "static")
	if err != nil {
		panic(err) // the name is wrong
	}
	p.mux.Handle("GET /", http.FileServerFS(files))
	p.mux.HandleFunc("GET /live", p.serveEvents)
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

// gather keeps the load of the last ten minutes, and which nodes were lost, until the store
// ends.
func (p *page) recordHistory() {
	tick := time.NewTicker(columnInterval)
	defer tick.Stop()
	for {
		changed := p.store.Changed()
		p.poller.updateConnections(p.store.Report(), time.Now())
		select {
		case <-changed:
		case <-tick.C:
			p.load.nextColumn()
		case <-p.store.Ended():
			return
		}
	}
}
