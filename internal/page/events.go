package page

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"time"

	"github.com/paxoskv/paxoskv/internal/changes"
)

const (
	// refresh is how often the page gets news of keys.
	pushInterval = 250 * time.Millisecond
	// writing is how long a browser may take to read what it is sent.
	writeTimeout = 10 * time.Second
)

// live sends the state of the cluster, once a second: first whole, and then the fields that
// have changed; and the keys that were chosen and erased.
func (p *page) serveEvents(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // a proxy must not hold it back
	v := viewer{w: w, control: http.NewResponseController(w), sent: make(map[string]json.RawMessage)}
	tick := time.NewTicker(pushInterval)
	defer tick.Stop()
	for first := true; v.err == nil; first = false {
		v.sendState(p.currentState())
		v.sendKeys(p, first)
		select {
		case <-r.Context().Done():
			return
		case <-tick.C:
		}
	}
}

// viewer is a browser that looks at the page.
type viewer struct {
	w        http.ResponseWriter
	control  *http.ResponseController
	sent     map[string]json.RawMessage
	lastSent time.Time
	cursor   uint64
	err      error // of the first event that could not be sent
}

// state sends what has changed, and without a change a sign of life.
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

// keys sends the changes of keys that the browser has not had; first all that are known, so
// that it can start again.
func (v *viewer) sendKeys(p *page, first bool) {
	batch := p.stream.since(v.cursor, p.store)
	if v.cursor = batch.Total; len(batch.Changes) > 0 || first {
		v.send("keys", append([]changes.Change{}, batch.Changes...)) // null is no list
	}
}

func (v *viewer) send(event string, data any) {
	if v.err != nil {
		return
	}
	_ = v.control.SetWriteDeadline(time.Now().Add(writeTimeout)) // not every server has them
	if _, v.err = fmt.Fprintf(v.w, "event: %s\ndata: %s\n\n", event, encode(data)); v.err == nil {
		v.err = v.control.Flush()
	}
}
