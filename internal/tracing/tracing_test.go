package tracing

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/trace/noop"
)

// Package driver tests the spans of a put in a cluster.

func TestEndedPutsAreForgotten(t *testing.T) {
	tracer := New(noop.NewTracerProvider())
	first, second := tracer.StartPut(t.Context(), "B", "k"), tracer.StartPut(t.Context(), "B", "k")
	first.End(true, nil)
	require.Len(t, tracer.puts, 1)
	second.End(false, nil)
	require.Empty(t, tracer.puts)
}
