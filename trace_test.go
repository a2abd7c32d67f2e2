package paxoskv_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/apptest"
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

func TestSpansContainNoKeysOrValues(t *testing.T) {
	ctx := apptest.Context(t)
	var spans strings.Builder
	kv, err := paxoskv.Start(ctx, "spans@127.0.0.1", paxoskv.Size(1), paxoskv.Cookie("cookie"),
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
}
