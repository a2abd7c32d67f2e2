package web

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/serve/web/budget"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// maxWatches is the budget for open watches.
const maxWatches = 1024

// heartbeatInterval is the longest silence of a watch. The heartbeat keeps proxies from closing the
// connection, and lets both ends detect a dead one. Tests shorten it.
var heartbeatInterval = 15 * time.Second

// restartDelay is how long a watch pauses after it has dropped its events for lack of memory.
const restartDelay = time.Second

// change is the data of an event. Fields that do not apply to its kind are omitted.
type change struct {
	Key   string   `json:"key,omitempty"`
	Value string   `json:"value,omitempty"`
	Text  *string  `json:"text,omitempty"`
	Rev   string   `json:"rev,omitempty"`
	Since string   `json:"since,omitempty"`
	Ties  []string `json:"ties,omitempty"`
}

// changeOf formats an event within the budgets.
func (a *account) changeOf(b *bucket.Bucket, e watch.Event) (any, error) {
	var text keyEntry
	var err error
	switch {
	case e.Kind == watch.Chosen:
		text, err = a.formatEvent(b, bucket.TermOf(e.Key), e.Entry)
	case len(e.Key) > 0:
		text, err = a.formatEntry(bucket.TermOf(e.Key), nil)
	}
	if !e.Rev.IsZero() {
		text.Rev = e.Rev.String()
	}
	return change(text), err
}

// subscriber returns the function that starts the watch that the parameters ask for.
func (p *params) subscriber(b *bucket.Bucket) func() (*bucket.Subscription, error) {
	switch {
	case p.Has("key") && p.Has("prefix"):
		p.err = badRequest("key and prefix exclude each other")
		return nil
	case p.Has("key"):
		key := p.term("key")
		return func() (*bucket.Subscription, error) { return bucket.Subscribe(b, key) }
	case p.Has("prefix"):
		prefix := p.term("prefix")
		return func() (*bucket.Subscription, error) { return bucket.SubscribePrefix(b, prefix) }
	}
	return func() (*bucket.Subscription, error) { return bucket.SubscribeAll(b), nil }
}

func serveWatch(w http.ResponseWriter, _ *http.Request, p *params) error {
	b := p.bucket()
	return p.stream(w, b, (*account).changeOf, p.subscriber(b))
}

// An eventFormat returns the data of an event.
type eventFormat func(*account, *bucket.Bucket, watch.Event) (any, error)

// errIsolated ends the watches of a node without a quorum, so that their clients use another node.
var errIsolated = errors.New("this node has no quorum; watch on another node")

// stream sends server-sent events until the client disconnects or stalls, the bucket stops, an
// entry is lost, or the node is isolated. The subscription bounds what a slow client costs: it
// replaces the events that do not fit with missed.
func (p *params) stream(w http.ResponseWriter, b *bucket.Bucket, format eventFormat, subscribe func() (*bucket.Subscription, error)) error {
	if p.err != nil {
		return p.err
	}
	if err := p.account.count(p.watches); err != nil {
		return err
	}
	r := p.request
	s := eventStream{w: w, control: http.NewResponseController(w), memory: p.memory, client: p.account.client,
		bucket: b, format: format, subscribe: subscribe}
	var err error
	s.subscription, err = s.subscribe()
	if err != nil {
		return err
	}
	defer s.unsubscribe()
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // disables buffering in proxies
	if r.Method == http.MethodHead {
		return nil
	}
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	go func() {
		if p.store.AwaitIsolation(ctx) {
			cancel(errIsolated)
		}
	}()
	err = s.write("retry: 1000\n\n") // sends the header, also without a quorum
	if err == nil && r.Header.Get("Last-Event-ID") != "" {
		err = s.send(ctx, watch.Event{Kind: watch.Missed}) // the store has no history to resume from
	}
	for err == nil {
		err = s.forward(ctx)
		if errors.Is(err, status.ErrBusy) {
			err = s.restart(ctx)
		}
	}
	if errors.Is(err, status.ErrDamaged) {
		_ = s.sendDamaged(err) // the client may have disconnected
	}
	if context.Cause(ctx) == errIsolated {
		_ = s.write(": " + errIsolated.Error() + "\n\n") // the client may have disconnected
	}
	return nil // the response has begun, so the end of the stream is the only signal
}

// eventStream is the response to one watch.
type eventStream struct {
	w            http.ResponseWriter
	control      *http.ResponseController
	memory       *memory
	client       budget.Client
	bucket       *bucket.Bucket
	format       eventFormat
	subscribe    func() (*bucket.Subscription, error)
	subscription *bucket.Subscription
	// sent counts the events. It is their ID, which makes a client send Last-Event-ID when it
	// reconnects.
	sent uint64
}

func (s *eventStream) unsubscribe() {
	if s.subscription != nil {
		s.subscription.Close()
		s.subscription = nil
	}
}

// restart drops the queued events, and after a pause sends missed and subscribes again.
func (s *eventStream) restart(ctx context.Context) error {
	s.unsubscribe()
	select {
	case <-time.After(restartDelay):
	case <-ctx.Done():
		return ctx.Err()
	}
	err := s.send(ctx, watch.Event{Kind: watch.Missed})
	if err == nil {
		s.subscription, err = s.subscribe()
	}
	return err
}

// forward sends the next event, or a heartbeat if there is none in time.
func (s *eventStream) forward(ctx context.Context) error {
	if ctx.Err() != nil { // the subscription would first return all events that are queued
		return ctx.Err()
	}
	waiting, cancel := context.WithTimeout(ctx, heartbeatInterval)
	defer cancel()
	e, err := s.subscription.Next(waiting)
	switch {
	case err == nil:
		return s.send(ctx, e)
	case errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil:
		return s.write(":\n\n")
	default:
		return err
	}
}

func (s *eventStream) send(ctx context.Context, e watch.Event) error {
	a := s.memory.open(ctx, s.client)
	defer a.close()
	a.patience = heartbeatInterval
	data, err := s.format(a, s.bucket, e)
	if err != nil {
		return err
	}
	s.sent++
	if err := streamJSON(s.w, fmt.Sprintf("id: %d\nevent: %s\ndata: ", s.sent, e.Kind), data, "\n\n"); err != nil {
		return err
	}
	return s.flush()
}

// sendDamaged sends the last event of a watch of lost entries. It delays a client that reconnects
// by itself, because that would get the same event.
func (s *eventStream) sendDamaged(err error) error {
	_, body := failureOf(err, false)
	s.sent++
	if err := streamJSON(s.w, fmt.Sprintf("retry: 30000\nid: %d\nevent: %s\ndata: ", s.sent, watch.Damaged), body, "\n\n"); err != nil {
		return err
	}
	return s.flush()
}

func (s *eventStream) write(text string) error {
	if _, err := io.WriteString(s.w, text); err != nil {
		return err
	}
	return s.flush()
}

// flush sends the written text to the client at once.
func (s *eventStream) flush() error {
	err := s.control.Flush()
	if err == nil {
		_ = s.control.SetWriteDeadline(time.Time{}) // in HTTP/2 it would also end an idle stream
	}
	return err
}
