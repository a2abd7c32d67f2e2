package hosting

import (
	"context"
	"slices"
	"sync"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/internal/node/tracing"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// This file describes requests for metrics, traces and the log.

// The methods of the callbacks that have no request with a name.
const (
	alarmMethod     = "alarm"
	initMethod      = "init"
	terminateMethod = "terminate"
	messageMethod   = "message"
)

// methodOf returns the name by which a request is reported.
func methodOf(r *Request) string {
	switch {
	case r.Op.isAlarm():
		return alarmMethod
	case !r.Op.HasPayload():
		return string(r.Op)
	}
	if name, _, _ := termfmt.LeadingAtom(withoutVersion(r.Payload)); name != nil {
		return string(name)
	}
	return status.OtherLabel
}

// registerMethods creates the counters of a Type, because a rate omits the first sample of a
// series.
func (h *Host) registerMethods() {
	h.methods = make(map[string]bool)
	for _, name := range slices.Sorted(h.code.Methods) {
		h.methods[string(name)] = true
		h.stats.Methods.Of(string(name))
	}
}

// handledMethodOf is methodOf on the entity's host. Requests without a handler share one name, so
// that they cannot use up the labels of a Type.
func (h *Host) handledMethodOf(r *Request) string {
	method := methodOf(r)
	if h.code != nil && r.Op.HasPayload() && !h.methods[method] {
		return status.OtherLabel
	}
	return method
}

func withoutVersion(raw term.Raw) []byte { return raw[min(len(raw), 1):] }

// result classifies the outcome of a call that an instance has begun.
func (o outcome) result() status.Result {
	if o.verdict != succeeded {
		return status.ResultFailed
	}
	return resultOfReply(o.value)
}

// resultOfReply classifies a reply by the conventions of OTP and of entity.Type.
func resultOfReply(reply term.Raw) status.Result {
	tag, arity, rest := termfmt.LeadingAtom(withoutVersion(reply))
	if string(tag) != "error" || arity != 2 {
		return status.ResultOK
	}
	switch reason, _, _ := termfmt.LeadingAtom(rest); string(reason) {
	case "failed", "old_hosts", string(unknownRequest), string(badRequest):
		return status.ResultFailed
	}
	return status.ResultRejected
}

// IsFailure reports whether a reply is an error that the application has not declared, after which
// a message is repeated.
func IsFailure(reply term.Raw) bool { return resultOfReply(reply) == status.ResultFailed }

// resultOf classifies a callback that has no reply.
func resultOf(hasFailed bool) status.Result {
	if hasFailed {
		return status.ResultFailed
	}
	return status.ResultOK
}

// count records a request that an instance has begun, unless it is counted. It is called with the
// mutex held.
func (h *Host) count(a *attempt, r status.Result, now time.Time) {
	if !a.isCounted {
		a.isCounted = true
		h.stats.Methods.Of(a.method).Observe(r, now.Sub(a.begunAt))
	}
}

// delivery returns whether the sender of a request waits for the callback. That of a Fire does,
// whereas an alarm at its time has no sender.
func (op Op) delivery() tracing.Delivery {
	switch op {
	case Cast, castBatch, adopt, Mail, dueMessage, dueAlarm:
		return tracing.Deferred
	}
	return tracing.Awaited
}

// startSpan starts the span of a callback, which is the parent of its saves and requests.
func (in *Instance) startSpan(a *attempt) *tracing.RequestSpan {
	span := in.host.store.Driver.Tracer().StartHandle(a.trace, a.Op.delivery(), in.host.label, a.method)
	in.span.Store(span)
	return span
}

func endSpan(span *tracing.RequestSpan, r status.Result) {
	span.End(r.String(), r == status.ResultFailed)
}

// observe follows the callback of a request, and ends its span. A call is counted with its reply,
// which may come later. observe takes the mutex.
func (in *Instance) observe(a *attempt, r status.Result) {
	if in.isFenced() {
		r = status.ResultFailed
	}
	in.host.mu.Lock()
	if a.Op != Call {
		in.host.count(a, r, time.Now())
	} else if a.answered {
		r = a.outcome.result()
	}
	in.host.unlock()
	endSpan(in.span.Swap(nil), r)
}

// startSend starts the span of a client's request, and adds it to the request. The context of a
// plain actor has no span, so that of its callback is the parent.
func (h *Host) startSend(ctx context.Context, r *Request) *tracing.RequestSpan {
	parent, tracer := trace.SpanContextFromContext(ctx), h.store.Driver.Tracer()
	if !parent.IsValid() && r.Sender != nil {
		parent = r.Sender.span.Load().SpanContext()
	}
	if tracer == nil && !parent.IsValid() {
		return nil
	}
	span := tracer.StartSend(parent, r.Op.delivery(), h.label, methodOf(r))
	r.trace = span.Header()
	return span
}

// TracePost runs post in the span of a message, which it first adds to m. ctx is that of the
// handler that posts the message.
func TracePost(ctx context.Context, m *entitykey.Message, post func() error) error {
	span := tracing.StartPost(ctx, string(m.Kind), methodOf(&Request{Op: dueMessage, Payload: m.Request}))
	m.Trace = span.Header()
	err := post()
	endSpan(span, resultOf(err != nil))
	return err
}

// endSend follows startSend.
func (h *Host) endSend(span *tracing.RequestSpan, o outcome) {
	if o.verdict != succeeded {
		h.stats.DeliveryErrors.Of(string(o.verdict)).Add(1)
		span.End(string(o.verdict), true)
	} else if span != nil {
		endSpan(span, o.result())
	}
}

// logTimes has the time at which each kind of a node has last logged each rate-limited topic.
type logTimes struct{ last sync.Map }

// mayLog reports true at most once in an interval for a topic.
func (h *Host) mayLog(topic string, interval time.Duration) bool {
	times, key, now := bucket.Shared[logTimes](h.store), [2]string{h.label, topic}, time.Now()
	last, hasLogged := times.last.LoadOrStore(key, now)
	return !hasLogged || now.Sub(last.(time.Time)) >= interval && times.last.CompareAndSwap(key, last, now)
}
