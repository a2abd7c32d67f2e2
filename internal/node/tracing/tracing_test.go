package tracing

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/trace/noop"
)

// Package driver tests the spans of a put in a cluster.

func TestEndedWritesAreForgotten(t *testing.T) {
	tracer := New(noop.NewTracerProvider())
	_, first := tracer.Start(t.Context(), Put, "B", "k")
	_, second := tracer.Start(t.Context(), Swap, "B", "k")
	first.End(true, nil)
	require.Len(t, tracer.writes, 1)
	second.End(false, nil)
	require.Empty(t, tracer.writes)
}
