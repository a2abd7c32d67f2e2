package driver

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/node/tracing"
)

func TestPutSpanHasChildForEachRequest(t *testing.T) {
	var spans spanRecorder
	n := drivertest.NewNet[*Driver](t)
	start := func(o Options) *Driver { return n.Start(drivertest.NodeName(t), withOptions(t, o)).Store }
	d := start(Options{Traces: &spans})
	others := []string{start(Options{}).name, start(Options{}).name}
	n.Settled(3)

	_, span := d.Tracer().Start(t.Context(), tracing.Put, "B", keyOf("secret"))
	_, err := put(d, proposal{Key: "secret", Value: 1})
	require.NoError(t, err)
	span.End(true, nil)
	put := spans.ended[len(spans.ended)-1]
	require.Equal(t, "paxoskv.put", put.name)
	require.Contains(t, put.attributes, attribute.Bool("paxoskv.created", true))
	require.GreaterOrEqual(t, len(spans.ended), 3)
	answered := 0
	for _, trip := range spans.ended[:len(spans.ended)-1] {
		require.Same(t, put, trip.parent)
		require.Contains(t, []string{"paxoskv.prepare", "paxoskv.accept"}, trip.name)
		require.False(t, trip.began.Before(put.began) || trip.end.After(put.end))
		require.True(t, slices.ContainsFunc(others, func(other string) bool {
			return slices.Contains(trip.attributes, attribute.String("paxoskv.member", other))
		}))
		if slices.Contains(trip.attributes, attribute.Bool("paxoskv.answered", true)) {
			answered++
		}
	}
	require.Positive(t, answered)

	_, span = d.Tracer().Start(t.Context(), tracing.Put, "B", "")
	span.End(false, errGone)
	require.Equal(t, codes.Error, spans.ended[len(spans.ended)-1].status)
}

// spanRecorder keeps the spans that have ended. The SDK has one too, but compiling the SDK
// takes longer than all other tests of this package.
type spanRecorder struct {
	noop.TracerProvider
	ended []*recordedSpan
}

type recordingTracer struct {
	noop.Tracer
	spans *spanRecorder
}

type recordedSpan struct {
	noop.Span
	spans      *spanRecorder
	parent     trace.Span
	name       string
	attributes []attribute.KeyValue
	began, end time.Time
	status     codes.Code
}

func (r *spanRecorder) Tracer(string, ...trace.TracerOption) trace.Tracer {
	return recordingTracer{spans: r}
}

func (t recordingTracer) Start(ctx context.Context, name string, opts ...trace.SpanStartOption) (context.Context, trace.Span) {
	c := trace.NewSpanStartConfig(opts...)
	s := &recordedSpan{
		spans: t.spans, parent: trace.SpanFromContext(ctx),
		name: name, attributes: c.Attributes(), began: timeOr(c.Timestamp()),
	}
	return trace.ContextWithSpan(ctx, s), s
}

func (s *recordedSpan) SetAttributes(kv ...attribute.KeyValue) {
	s.attributes = append(s.attributes, kv...)
}
func (s *recordedSpan) SetStatus(c codes.Code, _ string) { s.status = c }

func (s *recordedSpan) End(opts ...trace.SpanEndOption) {
	c := trace.NewSpanEndConfig(opts...)
	s.end = timeOr(c.Timestamp())
	s.spans.ended = append(s.spans.ended, s)
}

func timeOr(at time.Time) time.Time {
	if at.IsZero() {
		return time.Now()
	}
	return at
}
