package web

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/term"
)

const (
	// maxWatches is the number of concurrent watches of a handler.
	maxWatches = 1024
	// chunkBytes is how much of an event a client must read within stallTimeout.
	chunkBytes = 64 << 10
)

// Tests shorten these.
var (
	// heartbeatInterval is the longest silence of a watch. The heartbeat keeps proxies from closing the connection, and
	// lets both ends detect a dead one.
	heartbeatInterval = 15 * time.Second
	// stallTimeout is how long a write to a client may block before its watch ends.
	stallTimeout = 30 * time.Second
)

// watches serves watches as server-sent events.
type watches struct {
	store *bucket.Store
	open  atomic.Int64
}

// change is the data of an event. Fields that do not apply to its kind are omitted.
type change struct {
	Key   string   `json:"key,omitempty"`
	Value string   `json:"value,omitempty"`
	Text  *string  `json:"text,omitempty"`
	Rev   string   `json:"rev,omitempty"`
	Since string   `json:"since,omitempty"`
	Ties  []string `json:"ties,omitempty"`
}

func changeOf(e watch.Event) (c change) {
	if len(e.Key) > 0 {
		c.Key = term.Format(bucket.TermOf(e.Key))
	}
	if !e.Rev.IsZero() {
		c.Rev = e.Rev.String()
	}
	if e.Kind == watch.Chosen {
		c.Value, c.Text = term.Format(term.Raw(e.Entry.Value)), textOf(e.Entry.Value)
		c.Since, c.Ties = e.Entry.Since().String(), tiesOf(e.Entry.Ties)
	}
	return c
}

// subscribe starts the watch that the request asks for.
func (ws *watches) subscribe(r *http.Request) (*bucket.Subscription, error) {
	p := strictParams(r, "key", "prefix", "bucket")
	var subject any
	start := func(b *bucket.Bucket, _ any) (*bucket.Subscription, error) { return bucket.SubscribeAll(b), nil }
	switch {
	case p.Has("key") && p.Has("prefix"):
		return nil, badRequest("key and prefix exclude each other")
	case p.Has("key"):
		subject, start = p.term("key"), bucket.Subscribe
	case p.Has("prefix"):
		subject, start = p.term("prefix"), bucket.SubscribePrefix
	}
	b := p.bucket(ws.store)
	if p.err != nil {
		return nil, p.err
	}
	sub, err := start(b, subject)
	if err != nil && p.Has("prefix") {
		err = badRequest("%v", err)
	}
	return sub, err
}

// serve streams events until the client disconnects or stalls, or the bucket stops. The subscription bounds what a slow
// client costs: it replaces the events that do not fit with missed.
func (ws *watches) serve(w http.ResponseWriter, r *http.Request) error {
	defer ws.open.Add(-1)
	if ws.open.Add(1) > maxWatches {
		return fmt.Errorf("%w: the node already serves %d watches; watch a prefix instead of single keys, or use another node", status.ErrBusy, maxWatches)
	}
	sub, err := ws.subscribe(r)
	if err != nil {
		return err
	}
	defer sub.Close()
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // disables buffering in proxies
	if r.Method == http.MethodHead {
		return nil
	}
	stream := eventStream{w: w, control: http.NewResponseController(w)}
	err = stream.write([]byte("retry: 1000\n\n")) // sends the header, also without a quorum
	if err == nil && r.Header.Get("Last-Event-ID") != "" {
		err = stream.send(watch.Event{Kind: watch.Missed}) // the store has no history to resume from
	}
	for err == nil {
		err = stream.forward(r.Context(), sub)
	}
	return nil // the response has begun, so the end of the stream is the only signal
}

// eventStream is the response to one watch.
type eventStream struct {
	w       http.ResponseWriter
	control *http.ResponseController
	// sent counts the events. It is their ID, which makes a client send Last-Event-ID when it reconnects.
	sent uint64
}

// forward sends the next event of sub, or a heartbeat if there is none in time.
func (s *eventStream) forward(ctx context.Context, sub *bucket.Subscription) error {
	waiting, cancel := context.WithTimeout(ctx, heartbeatInterval)
	defer cancel()
	switch e, err := sub.Next(waiting); {
	case err == nil:
		return s.send(e)
	case errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil:
		return s.write([]byte(":\n\n"))
	default:
		return err
	}
}

func (s *eventStream) send(e watch.Event) error {
	data, err := json.Marshal(changeOf(e))
	if err != nil {
		return err
	}
	s.sent++
	return s.write(fmt.Appendf(nil, "id: %d\nevent: %s\ndata: %s\n\n", s.sent, e.Kind, data))
}

// write sends text to the client at once. Not every ResponseWriter supports deadlines.
func (s *eventStream) write(text []byte) error {
	for chunk := range slices.Chunk(text, chunkBytes) {
		_ = s.control.SetWriteDeadline(time.Now().Add(stallTimeout))
		if _, err := s.w.Write(chunk); err != nil {
			return err
		}
	}
	if err := s.control.Flush(); err != nil {
		return err
	}
	_ = s.control.SetWriteDeadline(time.Time{}) // in HTTP/2 it would also end an idle stream
	return nil
}
