package api_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// textProvider writes everything that its spans receive into text.
type textProvider struct {
	noop.TracerProvider
	text *strings.Builder
}

func (p textProvider) Tracer(string, ...trace.TracerOption) trace.Tracer {
	return textTracer{text: p.text}
}

type textTracer struct {
	noop.Tracer
	text *strings.Builder
}

func (t textTracer) Start(ctx context.Context, name string, opts ...trace.SpanStartOption) (context.Context, trace.Span) {
	span, config := textSpan{text: t.text}, trace.NewSpanStartConfig(opts...)
	span.AddEvent(name)
	span.SetAttributes(config.Attributes()...)
	return ctx, span
}

type textSpan struct {
	noop.Span
	text *strings.Builder
}

func (s textSpan) SetStatus(_ codes.Code, text string)           { s.AddEvent(text) }
func (s textSpan) RecordError(err error, _ ...trace.EventOption) { s.AddEvent(err.Error()) }
func (s textSpan) AddEvent(name string, _ ...trace.EventOption)  { fmt.Fprintln(s.text, name) }
func (s textSpan) SetAttributes(all ...attribute.KeyValue) {
	for _, a := range all {
		s.AddEvent(a.Value.String())
	}
}

// pathProvider records each ended span as the names of its ancestors and itself, followed by its
// result.
type pathProvider struct {
	noop.TracerProvider
	ended chan string
}

func (p pathProvider) Tracer(string, ...trace.TracerOption) trace.Tracer {
	return pathTracer{ended: p.ended}
}

type pathTracer struct {
	noop.Tracer
	ended chan string
}

func (t pathTracer) Start(ctx context.Context, name string, _ ...trace.SpanStartOption) (context.Context, trace.Span) {
	span := &pathSpan{path: strings.TrimPrefix(name, "paxoskv."), ended: t.ended}
	if parent, ok := trace.SpanFromContext(ctx).(*pathSpan); ok {
		span.path = parent.path + "/" + span.path
	}
	return trace.ContextWithSpan(ctx, span), span
}

type pathSpan struct {
	noop.Span
	path, result string
	ended        chan string
}

func (s *pathSpan) SetStatus(codes.Code, string) { s.result += " error" }
func (s *pathSpan) End(...trace.SpanEndOption)   { s.ended <- s.path + s.result }
func (s *pathSpan) SetAttributes(all ...attribute.KeyValue) {
	for _, a := range all {
		s.result += fmt.Sprintf(" %s=%s", strings.TrimPrefix(string(a.Key), "paxoskv."), a.Value.String())
	}
}

func TestEachChangeHasSpan(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	spans := pathProvider{ended: make(chan string, 1000)}
	kv := storetest.StartThree(t, paxoskv.Traces(spans))[0]
	ctx, ok := apptest.Context(t), succeeding(t)
	// requireSpans requires these spans since its last call. The number of requests to members
	// varies.
	requireSpans := func(requestsBelow string, want ...string) {
		t.Helper()
		var got, requests []string
		for len(spans.ended) > 0 {
			if span := <-spans.ended; strings.Contains(span, "=") {
				got = append(got, span)
			} else {
				requests = append(requests, path.Dir(span))
			}
		}
		require.Equal(t, want, got)
		require.Equal(t, requestsBelow, strings.Join(slices.Compact(requests), " "))
	}
	first := ok(kv.Update(ctx, "k", increment))
	requireSpans("update/put", "update/put created=true", "update applied=true")
	lease := ok(kv.Swap(ctx, first, 2, paxoskv.Until(time.Now().Add(time.Hour))))
	requireSpans("swap", "swap applied=true")
	renewed := ok(kv.Renew(ctx, lease, time.Now().Add(2*time.Hour)))
	requireSpans("renew/swap", "renew/swap applied=true", "renew applied=true")
	ok(kv.Renew(ctx, lease, time.Now()))
	requireSpans("", "renew applied=false")
	require.NoError(t, kv.Delete(ctx, renewed))
	requireSpans("delete", "delete applied=true")
	_, err := kv.Renew(ctx, lease, time.Now())
	require.ErrorIs(t, err, paxoskv.ErrErased)
	requireSpans("", "renew error applied=false")
}

func TestApplicationRecordsSpans(t *testing.T) {
	t.Parallel()
	spans := pathProvider{ended: make(chan string, 10)}
	c := paxoskvtest.StartWith(t, 1, paxoskvtest.Options{Store: app.Options{Traces: spans}})
	succeeding(t)(c.Store(0).Put(apptest.Context(t), "k", 1))
	require.Equal(t, "put created=true", expect.Receive(t, "a span", spans.ended))
}

// A swap that loses a race is no error in its span, and neither throughput nor a failure on the
// status page.
func TestConflictIsNoFailure(t *testing.T) {
	parts.Long(t)
	spans := pathProvider{ended: make(chan string, 10)}
	const name = "conflicts@127.0.0.1"
	ctx, ok := apptest.Context(t), succeeding(t)
	kv, err := paxoskv.Start(ctx, name, paxoskv.InMemory(), paxoskv.Size(1), paxoskv.Cookie("cookie"), paxoskv.Traces(spans))
	require.NoError(t, err)
	defer kv.Close()
	first := ok(kv.Put(ctx, "k", 1, paxoskv.Mutable()))
	second := ok(kv.Swap(ctx, first, 2))
	require.ErrorIs(t, kv.Delete(ctx, first), paxoskv.ErrChanged)
	require.ErrorIs(t, kv.Delete(ctx, paxoskv.Entry{Key: "k"}), paxoskv.ErrChanged, "a zero rev matches no entry")
	require.ErrorIs(t, kv.Delete(ctx, paxoskv.Entry{Key: "missing"}), paxoskv.ErrNotFound)
	_, err = kv.Swap(ctx, second, func() {})
	require.ErrorIs(t, err, paxoskv.ErrBadTerm)
	for _, want := range []string{"put created=true", "swap applied=true", "delete applied=false", "delete applied=false",
		"delete applied=false", "swap error applied=false"} {
		require.Equal(t, want, expect.Receive(t, "a span", spans.ended))
	}
	results := &bucket.Any(name).Driver.Stats.PutResults
	require.Equal(t, []uint64{2, 1}, []uint64{results.Succeeded.Load(), results.Failed.Load()})
}

func TestSpansContainNoKeysOrValues(t *testing.T) {
	ctx := apptest.Context(t)
	var spans strings.Builder
	kv, err := paxoskv.Start(ctx, "spans@127.0.0.1", paxoskv.InMemory(), paxoskv.Size(1), paxoskv.Cookie("cookie"),
		paxoskv.Logger(slog.New(slog.DiscardHandler)), paxoskv.Traces(textProvider{text: &spans}))
	require.NoError(t, err)
	defer kv.Close()
	canceled, cancel := context.WithCancelCause(ctx)
	cancel(errors.New("secret is no longer needed"))
	bad := map[string]any{"secret": func() {}}

	check := func(kind string, err error) {
		t.Helper()
		require.ErrorContains(t, err, "secret", "the caller gets the details")
		require.NotContains(t, spans.String(), "secret")
		require.Contains(t, spans.String(), kind)
		spans.Reset()
	}
	_, err = kv.Put(ctx, "k", 1, paxoskv.TiedToKey("secret"))
	check(paxoskv.ErrInvalidValue.Error(), err)
	_, err = kv.Put(ctx, bad, 1)
	check(paxoskv.ErrBadTerm.Error(), err)
	_, err = kv.Put(ctx, "k", bad)
	check(paxoskv.ErrBadTerm.Error(), err)
	_, err = kv.Put(canceled, "k", 1)
	check("the put failed", err)
	_, err = kv.Update(ctx, "k", func(paxoskv.Entry) (any, error) { return nil, errors.New("secret is invalid") })
	check("the update failed", err)
	_, err = kv.Renew(ctx, paxoskv.Entry{Key: "secret"}, time.Now())
	check(paxoskv.ErrErased.Error(), err)
}
