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

// Tracer makes a span for each put, and below it one for each question to another member,
// until its answer. While the store's lock is held it only records times. The spans are
// made when the put has ended, because that calls code of the program.
type Tracer struct {
	spans trace.Tracer

	mu sync.Mutex
	// puts are the running puts (*traced), by key, in the order of their start.
	puts map[paxos.Key]*list.List
}

// traced is a running put.
type traced struct{ trips []trip }

// trip is a question to a member; answered is zero until there is an answer.
type trip struct {
	member, question string
	sent, answered   time.Time
}

// New returns a Tracer whose spans come from p.
func New(p trace.TracerProvider) *Tracer {
	return &Tracer{spans: p.Tracer("github.com/paxoskv/paxoskv"), puts: make(map[paxos.Key]*list.List)}
}

// Span is the span of a running put; nil if nobody wants spans. It does not contain the key
// or the value, which may be secret.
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
	p := x.puts[key].PushBack(&traced{})
	x.mu.Unlock()
	return &Span{x, ctx, span, key, p}
}

// End ends the span with the result of the put.
func (s *Span) End(created bool, err error) {
	if s == nil {
		return
	}
	for _, t := range s.tracer.end(s.key, s.put) {
		s.tracer.show(s.ctx, t)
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

// end removes a put, and returns its trips.
func (x *Tracer) end(key paxos.Key, p *list.Element) []trip {
	x.mu.Lock()
	defer x.mu.Unlock()
	put := x.puts[key].Remove(p).(*traced)
	if x.puts[key].Len() == 0 {
		delete(x.puts, key)
	}
	return put.trips
}

// first returns the oldest running put of a key, or nil. It is called with mu held.
func (x *Tracer) first(key paxos.Key) *traced {
	if puts := x.puts[key]; puts != nil {
		return puts.Front().Value.(*traced)
	}
	return nil
}

// show makes the span of a trip. If there was no answer, the span ends with its put,
// which did not need the answer.
func (x *Tracer) show(ctx context.Context, t trip) {
	answered := !t.answered.IsZero()
	if !answered {
		t.answered = time.Now()
	}
	_, span := x.spans.Start(ctx, "paxoskv."+t.question, trace.WithTimestamp(t.sent), trace.WithSpanKind(trace.SpanKindClient),
		trace.WithAttributes(attribute.String("paxoskv.member", t.member), attribute.Bool("paxoskv.answered", answered)))
	span.End(trace.WithTimestamp(t.answered))
}

// Sent records a message to another node. If there are several puts of a key, the first
// is the one that asks.
func (x *Tracer) Sent(env paxos.Envelope) {
	var key paxos.Key
	var question string
	switch m := env.Body.(type) {
	case paxos.Prepare:
		key, question = m.Key, "prepare"
	case paxos.Accept:
		key, question = m.Key, "accept"
	case paxos.Inspect:
		key, question = m.Key, "inspect"
	default:
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if put := x.first(key); put != nil {
		put.trips = append(put.trips, trip{member: env.To.Name, question: question, sent: time.Now()})
	}
}

// Received records a message of another node: the answer to the last question.
func (x *Tracer) Received(env *paxos.Envelope) {
	key, answer := paxos.ForProposer(env.Body)
	if !answer {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	put := x.first(key)
	if put == nil {
		return
	}
	for i := len(put.trips) - 1; i >= 0; i-- {
		if t := &put.trips[i]; t.member == env.From.Name {
			if t.answered.IsZero() {
				t.answered = time.Now()
			}
			return
		}
	}
}
