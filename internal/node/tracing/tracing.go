// Package tracing creates the OpenTelemetry spans of writes.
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

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/term"
)

// A Tracer creates a span for each write, and a child span for each request to another member,
// which lasts until the reply. Sent and Received only record times, because they may run under the
// driver's lock. The child spans are created when the write returns, because that calls the
// program's exporter.
type Tracer struct {
	spans trace.Tracer

	mu sync.Mutex
	// writes are the writes in flight (*tracedWrite), by key, oldest first.
	writes map[paxos.Key]*list.List
}

// Operation names a span.
type Operation string

// The operations. Update and Renew send no requests themselves: the writes that they run are their
// children. Commit, a transaction, has no children.
const (
	Put    Operation = "put"
	Swap   Operation = "swap"
	Delete Operation = "delete"
	Update Operation = "update"
	Renew  Operation = "renew"
	Commit Operation = "commit"
)

// tracedWrite is a put, swap or delete in flight.
type tracedWrite struct{ trips []roundTrip }

// roundTrip is a request to a member. replied is zero until the reply arrives.
type roundTrip struct {
	member, request string
	sent, replied   time.Time
}

// New returns a Tracer whose spans come from p.
func New(p trace.TracerProvider) *Tracer {
	return &Tracer{spans: p.Tracer("github.com/paxoskv/paxoskv"), writes: make(map[paxos.Key]*list.List)}
}

// Span is the span of an operation in flight; a nil Span does nothing. It exports neither the key
// nor the value, which may be secret.
type Span struct {
	tracer    *Tracer
	ctx       context.Context
	span      trace.Span
	operation Operation
	key       paxos.Key
	// write is nil for Update, Renew and Commit.
	write *list.Element
}

// Start starts the span of an operation, and returns the context for its children.
func (x *Tracer) Start(ctx context.Context, op Operation, bucket string, key paxos.Key) (context.Context, *Span) {
	s := &Span{tracer: x, operation: op, key: key}
	s.ctx, s.span = x.spans.Start(ctx, "paxoskv."+string(op), trace.WithAttributes(attribute.String("paxoskv.bucket", bucket)))
	if op != Update && op != Renew && op != Commit {
		s.write = x.addWrite(key)
	}
	return s.ctx, s
}

// End ends the span. applied reports whether the operation has changed the key. A conflict is a
// result and no error, like a put that finds another value.
func (s *Span) End(applied bool, err error) {
	if s == nil {
		return
	}
	if s.write != nil {
		for _, t := range s.tracer.removeWrite(s.key, s.write) {
			s.tracer.exportRoundTrip(s.ctx, t)
		}
	}
	if err != nil && !status.IsConflict(err) {
		s.span.SetStatus(codes.Error, spanError(s.operation, err))
	}
	name := "paxoskv.applied"
	if s.operation == Put {
		name = "paxoskv.created"
	}
	s.span.SetAttributes(attribute.Bool(name, applied))
	s.span.End()
}

// errorKinds are the errors that a span may name. Their texts are constant.
var errorKinds = []error{
	status.ErrIndeterminate, status.ErrNoQuorum, status.ErrInvalidValue, status.ErrErased, status.ErrUnknownBucket, status.ErrClosed, status.ErrBusy, status.ErrTooLarge, status.ErrRefused,
	status.ErrFull, status.ErrDamaged, term.ErrBadTerm, term.ErrTooDeep, term.ErrDuplicateKey, context.DeadlineExceeded, context.Canceled,
}

// spanError describes an error by its kinds. Its own text may quote a key or a part of a value,
// and so may the cause of the caller's context.
func spanError(op Operation, err error) string {
	var kinds []string
	for _, kind := range errorKinds {
		if errors.Is(err, kind) {
			kinds = append(kinds, kind.Error())
		}
	}
	if kinds == nil {
		return "the " + string(op) + " failed"
	}
	return strings.Join(kinds, "; ")
}

// addWrite adds a write in flight, and returns its position.
func (x *Tracer) addWrite(key paxos.Key) *list.Element {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.writes[key] == nil {
		x.writes[key] = list.New()
	}
	return x.writes[key].PushBack(&tracedWrite{})
}

// removeWrite removes a write, and returns its round trips.
func (x *Tracer) removeWrite(key paxos.Key, p *list.Element) []roundTrip {
	x.mu.Lock()
	defer x.mu.Unlock()
	write := x.writes[key].Remove(p).(*tracedWrite)
	if x.writes[key].Len() == 0 {
		delete(x.writes, key)
	}
	return write.trips
}

// oldestWrite returns the oldest write in flight of a key, or nil. It is called with mu held.
func (x *Tracer) oldestWrite(key paxos.Key) *tracedWrite {
	if writes := x.writes[key]; writes != nil {
		return writes.Front().Value.(*tracedWrite)
	}
	return nil
}

// exportRoundTrip creates the span of a round trip. Without a reply the span ends with its write,
// which did not need that reply.
func (x *Tracer) exportRoundTrip(ctx context.Context, t roundTrip) {
	replied := !t.replied.IsZero()
	if !replied {
		t.replied = time.Now()
	}
	_, span := x.spans.Start(ctx, "paxoskv."+t.request, trace.WithTimestamp(t.sent), trace.WithSpanKind(trace.SpanKindClient),
		trace.WithAttributes(attribute.String("paxoskv.member", t.member), attribute.Bool("paxoskv.answered", replied)))
	span.End(trace.WithTimestamp(t.replied))
}

// Sent records a request to another node. It is attributed to the oldest write of its key, because
// the others wait for that one.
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
	if write := x.oldestWrite(key); write != nil {
		write.trips = append(write.trips, roundTrip{member: env.To.Name, request: request, sent: time.Now()})
	}
}

// Received records a message from another node as the reply to the last request to that node for
// the same key.
func (x *Tracer) Received(env *paxos.Envelope) {
	if !paxos.SpecOf(env.Body).Receiver.Includes(paxos.Proposer) {
		return
	}
	key, _ := paxos.KeyOf(env.Body)
	x.mu.Lock()
	defer x.mu.Unlock()
	write := x.oldestWrite(key)
	if write == nil {
		return
	}
	for i := len(write.trips) - 1; i >= 0; i-- {
		if t := &write.trips[i]; t.member == env.From.Name {
			if t.replied.IsZero() {
				t.replied = time.Now()
			}
			return
		}
	}
}
