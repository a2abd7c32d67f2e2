// Package tracing creates the OpenTelemetry spans of puts.
package tracing

import (
	"container/list"
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/term"
)

// A Tracer creates a span for each put, and a child span for each request to another member, which lasts until the
// reply. Sent and Received only record times, because they may run under the driver's lock. The child spans are created
// when the put returns, because that calls the program's exporter.
type Tracer struct {
	spans trace.Tracer

	mu sync.Mutex
	// puts are the puts in flight (*tracedPut), by key, oldest first.
	puts map[paxos.Key]*list.List
}

// tracedPut is a put in flight.
type tracedPut struct{ trips []roundTrip }

// roundTrip is a request to a member. replied is zero until the reply arrives.
type roundTrip struct {
	member, request string
	sent, replied   time.Time
}

// New returns a Tracer whose spans come from p.
func New(p trace.TracerProvider) *Tracer {
	return &Tracer{spans: p.Tracer("github.com/paxoskv/paxoskv"), puts: make(map[paxos.Key]*list.List)}
}

// Span is the span of a put in flight; a nil Span does nothing. It exports neither the key nor the value, which may be
// secret.
type Span struct {
	tracer *Tracer
	ctx    context.Context
	span   trace.Span
	key    paxos.Key
	put    *list.Element
}

// StartPut starts the span of a put.
func (x *Tracer) StartPut(ctx context.Context, bucket string, key paxos.Key) *Span {
	ctx, span := x.spans.Start(ctx, "paxoskv.put", trace.WithAttributes(attribute.String("paxoskv.bucket", bucket)))
	x.mu.Lock()
	if x.puts[key] == nil {
		x.puts[key] = list.New()
	}
	p := x.puts[key].PushBack(&tracedPut{})
	x.mu.Unlock()
	return &Span{x, ctx, span, key, p}
}

// End ends the span with the result of the put.
func (s *Span) End(created bool, err error) {
	if s == nil {
		return
	}
	for _, t := range s.tracer.removePut(s.key, s.put) {
		s.tracer.exportRoundTrip(s.ctx, t)
	}
	if err != nil {
		s.span.SetStatus(codes.Error, spanError(err))
	}
	s.span.SetAttributes(attribute.Bool("paxoskv.created", created))
	s.span.End()
}

// errorKinds are the errors that a span may name. Their texts are constant.
var errorKinds = []error{
	status.ErrIndeterminate, status.ErrNoQuorum, status.ErrInvalidValue, status.ErrErased, status.ErrUnknownBucket, status.ErrClosed, status.ErrBusy, status.ErrTooLarge, status.ErrRefused,
	term.ErrBadTerm, term.ErrTooDeep, term.ErrDuplicateKey, context.DeadlineExceeded, context.Canceled,
}

// spanError describes an error by its kinds. Its own text may quote a key or a part of a value,
// and so may the cause of the caller's context.
func spanError(err error) string {
	var kinds []string
	for _, kind := range errorKinds {
		if errors.Is(err, kind) {
			kinds = append(kinds, kind.Error())
		}
	}
	if kinds == nil {
		return "the put failed"
	}
	return strings.Join(kinds, "; ")
}

// removePut removes a put, and returns its round trips.
func (x *Tracer) removePut(key paxos.Key, p *list.Element) []roundTrip {
	x.mu.Lock()
	defer x.mu.Unlock()
	put := x.puts[key].Remove(p).(*tracedPut)
	if x.puts[key].Len() == 0 {
		delete(x.puts, key)
	}
	return put.trips
}

// oldestPut returns the oldest put in flight of a key, or nil. It is called with mu held.
func (x *Tracer) oldestPut(key paxos.Key) *tracedPut {
	if puts := x.puts[key]; puts != nil {
		return puts.Front().Value.(*tracedPut)
	}
	return nil
}

// exportRoundTrip creates the span of a round trip. Without a reply the span ends with its put, which did not need that
// reply.
func (x *Tracer) exportRoundTrip(ctx context.Context, t roundTrip) {
	replied := !t.replied.IsZero()
	if !replied {
		t.replied = time.Now()
	}
	_, span := x.spans.Start(ctx, "paxoskv."+t.request, trace.WithTimestamp(t.sent), trace.WithSpanKind(trace.SpanKindClient),
		trace.WithAttributes(attribute.String("paxoskv.member", t.member), attribute.Bool("paxoskv.answered", replied)))
	span.End(trace.WithTimestamp(t.replied))
}

// Sent records a request to another node. It is attributed to the oldest put of its key, because the others wait for
// that one.
func (x *Tracer) Sent(env paxos.Envelope) {
	var key paxos.Key
	var request string
	switch m := env.Body.(type) {
	case paxos.Prepare:
		key, request = m.Key, "prepare"
	case paxos.Accept:
		key, request = m.Key, "accept"
	case paxos.Inspect:
		key, request = m.Key, "inspect"
	default:
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if put := x.oldestPut(key); put != nil {
		put.trips = append(put.trips, roundTrip{member: env.To.Name, request: request, sent: time.Now()})
	}
}

// Received records a message from another node as the reply to the last request to that node for the same key.
func (x *Tracer) Received(env *paxos.Envelope) {
	key, isReply := paxos.ForProposer(env.Body)
	if !isReply {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	put := x.oldestPut(key)
	if put == nil {
		return
	}
	for i := len(put.trips) - 1; i >= 0; i-- {
		if t := &put.trips[i]; t.member == env.From.Name {
			if t.replied.IsZero() {
				t.replied = time.Now()
			}
			return
		}
	}
}
