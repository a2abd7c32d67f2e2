package page

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"time"

	"github.com/paxoskv/paxoskv/internal/serve/report"
)

// pushInterval is how often updates are pushed to a browser.
const pushInterval = 250 * time.Millisecond

// serveEvents streams server-sent events. A "state" event has the cluster state: all fields at
// first, then the changed ones about once a second. A "keys" event has the keys that were chosen or
// erased, and is sent only if showsKeys is set.
func (p *page) serveEvents(w http.ResponseWriter, r *http.Request, showsKeys bool) {
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // disables buffering in proxies
	v := viewer{w: w, control: http.NewResponseController(w), sent: make(map[string]json.RawMessage)}
	tick := time.NewTicker(pushInterval)
	defer tick.Stop()
	for first := true; v.err == nil; first = false {
		if all, withoutKeys := p.currentState(); showsKeys {
			v.sendState(all)
			v.sendKeys(p, first)
		} else {
			v.sendState(withoutKeys)
		}
		select {
		case <-r.Context().Done():
			return
		case <-tick.C:
		}
	}
}

// viewer is the event stream to one browser, with a record of what it was sent.
type viewer struct {
	w        http.ResponseWriter
	control  *http.ResponseController
	sent     map[string]json.RawMessage
	lastSent time.Time
	cursor   uint64
	err      error // the first write error
}

// sendState sends the fields that changed since the last event, or a periodic heartbeat if none
// did.
func (v *viewer) sendState(fields map[string]json.RawMessage) {
	changed := make(map[string]json.RawMessage)
	for name, value := range fields {
		if !bytes.Equal(v.sent[name], value) {
			changed[name] = value
		}
	}
	if len(changed) == 0 && time.Since(v.lastSent) < pollInterval {
		return
	}
	maps.Copy(v.sent, changed)
	v.lastSent = time.Now()
	changed["now"] = encode(v.lastSent.UnixMilli())
	v.send("state", changed)
}

// sendKeys sends the key changes after the viewer's cursor. The first event is sent even if it is
// empty, because the browser resets its list on it.
//
// The changes come from a member's history, not from a watch. A watch would start by listing all
// keys, and would record nothing while the page is closed.
func (v *viewer) sendKeys(p *page, first bool) {
	batch := p.stream.since(v.cursor, p.store)
	v.cursor = batch.Total
	if len(batch.Changes) > 0 || first {
		v.send("keys", append([]report.Change{}, batch.Changes...)) // the browser expects [], not null
	}
}

func (v *viewer) send(event string, data any) {
	if v.err != nil {
		return
	}
	_, v.err = fmt.Fprintf(v.w, "event: %s\ndata: %s\n\n", event, encode(data))
	if v.err == nil {
		v.err = v.control.Flush()
	}
}
