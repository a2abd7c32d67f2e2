package tracing

import (
	"context"
	"slices"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
)

// This file has the spans of requests to entities. They omit the id, which is part of a key. A nil
// Tracer records no span, and still passes the caller's trace on.

// A RequestSpan is the span of a request on one node. A nil RequestSpan does nothing.
type RequestSpan struct {
	span trace.Span
	// tracer is nil if this node only passes the trace on.
	tracer *Tracer
}

// Delivery is whether the sender of a request waits for its callback. It decides the kinds of the
// spans, because backends count a server's span as part of the latency of its client.
type Delivery int

const (
	// Awaited requests have the spans of a client and a server.
	Awaited Delivery = iota
	// Deferred requests have the spans of a producer and a consumer.
	Deferred
)

func (d Delivery) spanKinds() (sender, handler trace.SpanKind) {
	if d == Deferred {
		return trace.SpanKindProducer, trace.SpanKindConsumer
	}
	return trace.SpanKindClient, trace.SpanKindServer
}

// StartSend starts the span of a request on the caller's node.
func (x *Tracer) StartSend(parent trace.SpanContext, d Delivery, kind, method string) *RequestSpan {
	role, _ := d.spanKinds()
	return x.startRequest(parent, "paxoskv.entity.send", role, kind, method)
}

// StartHandle starts the span of a callback. sender is the Header of the request.
func (x *Tracer) StartHandle(sender Header, d Delivery, kind, method string) *RequestSpan {
	_, role := d.spanKinds()
	return x.startRequest(sender.parse(), "paxoskv.entity.handle", role, kind, method)
}

// tracerKey is the key of the Tracer in the context of a handler.
type tracerKey struct{}

// StartPost starts the span of a durable message. ctx is derived from the Context of the span of
// the handler that posts it.
func StartPost(ctx context.Context, kind, method string) *RequestSpan {
	x, _ := ctx.Value(tracerKey{}).(*Tracer)
	return x.StartSend(trace.SpanContextFromContext(ctx), Deferred, kind, method)
}

func (x *Tracer) startRequest(parent trace.SpanContext, name string, role trace.SpanKind, kind, method string) *RequestSpan {
	if x == nil && !parent.IsValid() {
		return nil
	}
	ctx := trace.ContextWithSpanContext(context.Background(), parent)
	if x != nil {
		ctx, _ = x.spans.Start(ctx, name, trace.WithSpanKind(role),
			trace.WithAttributes(attribute.String("paxoskv.kind", kind), attribute.String("paxoskv.method", method)))
	}
	return &RequestSpan{span: trace.SpanFromContext(ctx), tracer: x}
}

// Context returns a context whose spans are children of s.
func (s *RequestSpan) Context(ctx context.Context) context.Context {
	if s == nil {
		return ctx
	}
	return trace.ContextWithSpan(context.WithValue(ctx, tracerKey{}, s.tracer), s.span)
}

// SpanContext identifies the span. It is invalid for nil.
func (s *RequestSpan) SpanContext() trace.SpanContext {
	if s == nil {
		return trace.SpanContext{}
	}
	return s.span.SpanContext()
}

// LinkTo refers to the span of another request, whose children have done the work of s too.
func (s *RequestSpan) LinkTo(other *RequestSpan) {
	if s != nil && other != nil && s != other {
		s.span.AddLink(trace.Link{SpanContext: other.SpanContext()})
	}
}

// End ends the span. result must be a constant text.
func (s *RequestSpan) End(result string, isError bool) {
	if s == nil {
		return
	}
	s.span.SetAttributes(attribute.String("paxoskv.result", result))
	if isError {
		s.span.SetStatus(codes.Error, result)
	}
	s.span.End()
}

// A Header identifies a span to another node. It has the fields of W3C Trace Context: 16 bytes of
// trace id, 8 of span id, 1 of flags, and the text of the trace state. It is nil without a span.
type Header []byte

// The offsets of the fields after the trace id.
const spanIDOffset, flagsOffset, stateOffset = 16, 24, 25

// Header encodes the span, or returns nil for an invalid one.
func (s *RequestSpan) Header() Header {
	c := s.SpanContext()
	if !c.IsValid() {
		return nil
	}
	traceID, spanID := c.TraceID(), c.SpanID()
	return slices.Concat(traceID[:], spanID[:], []byte{byte(c.TraceFlags())}, []byte(c.TraceState().String()))
}

// parse returns an invalid SpanContext for a malformed Header.
func (h Header) parse() trace.SpanContext {
	if len(h) < stateOffset {
		return trace.SpanContext{}
	}
	state, _ := trace.ParseTraceState(string(h[stateOffset:])) // a malformed one is dropped
	return trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID(h), SpanID: trace.SpanID(h[spanIDOffset:]),
		TraceFlags: trace.TraceFlags(h[flagsOffset]), TraceState: state, Remote: true})
}
