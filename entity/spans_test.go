package entity_test

import (
	"context"
	"encoding/binary"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// spans is a TracerProvider that records its spans.
type spans struct {
	noop.TracerProvider
	// swapGate, if it is set, blocks the next swap of a handler before it is sent. The host's own
	// swaps pass, because they come at any time.
	swapGate atomic.Pointer[gate]

	mu  sync.Mutex
	all []*span
}

func (s *spans) Tracer(string, ...trace.TracerOption) trace.Tracer { return tracer{spans: s} }

// holdNextSwap returns the gate of the next swap.
func (s *spans) holdNextSwap(t *testing.T) *gate {
	g := newGate(t)
	s.swapGate.Store(g)
	return g
}

// await waits for an ended span whose ancestors and own description form a path. The span of
// a request is described by its kind, its method and its result.
func (s *spans) await(t *testing.T, path string) {
	t.Helper()
	expect.Eventually(t, "the spans have "+path, func() (bool, any) {
		s.mu.Lock()
		defer s.mu.Unlock()
		var paths []string
		for _, span := range s.all {
			paths = append(paths, span.path())
		}
		return slices.Contains(paths, path), paths
	})
}

type tracer struct {
	noop.Tracer
	spans *spans
}

func (t tracer) Start(ctx context.Context, name string, opts ...trace.SpanStartOption) (context.Context, trace.Span) {
	if parent, _ := trace.SpanFromContext(ctx).(*span); name == "paxoskv.swap" && parent != nil && parent.isHandler {
		if g := t.spans.swapGate.Swap(nil); g != nil {
			g.pass()
		}
	}
	s := &span{of: t.spans, name: name[strings.LastIndex(name, ".")+1:]}
	config := trace.NewSpanStartConfig(opts...)
	s.isHandler = s.name == "handle"
	if s.name == "send" || s.isHandler {
		s.name = config.SpanKind().String()
	}
	s.SetAttributes(config.Attributes()...)

	t.spans.mu.Lock()
	defer t.spans.mu.Unlock()
	if parent := trace.SpanContextFromContext(ctx).SpanID(); parent.IsValid() {
		s.parent = t.spans.all[binary.BigEndian.Uint64(parent[:])-1]
	}
	t.spans.all = append(t.spans.all, s)
	binary.BigEndian.PutUint64(s.id[:], uint64(len(t.spans.all)))
	return trace.ContextWithSpan(ctx, s), s
}

type span struct {
	noop.Span
	of        *spans
	id        trace.SpanID
	parent    *span
	name      string
	isHandler bool
	hasEnded  bool
}

func (s *span) SpanContext() trace.SpanContext {
	return trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID{1}, SpanID: s.id, TraceFlags: trace.FlagsSampled})
}

func (s *span) SetAttributes(attributes ...attribute.KeyValue) {
	for _, a := range attributes {
		if a.Key == "paxoskv.method" || a.Key == "paxoskv.result" {
			s.describe(a.Value.AsString())
		}
	}
}

func (s *span) AddLink(trace.Link) { s.describe("linked") }

func (s *span) describe(word string) {
	s.of.mu.Lock()
	defer s.of.mu.Unlock()
	s.name += " " + word
}

func (s *span) End(...trace.SpanEndOption) {
	s.of.mu.Lock()
	defer s.of.mu.Unlock()
	s.hasEnded = true
}

func (s *span) path() string {
	switch {
	case !s.hasEnded:
		return "running"
	case s.parent == nil:
		return s.name
	}
	return s.parent.path() + "/" + s.name
}

// root returns the context of an ended span with the name root.
func (s *spans) root(t *testing.T) context.Context {
	ctx, root := s.Tracer("").Start(apptest.Context(t), "root")
	root.End()
	return ctx
}
