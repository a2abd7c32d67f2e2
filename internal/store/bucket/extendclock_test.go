package bucket_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/tracing"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
)

// swapHook is a provider of tracers that call a function before each swap.
type swapHook struct {
	noop.TracerProvider
	call func()
}

func (h *swapHook) Tracer(string, ...trace.TracerOption) trace.Tracer { return swapTracer{hook: h} }

type swapTracer struct {
	noop.Tracer
	hook *swapHook
}

func (s swapTracer) Start(ctx context.Context, name string, options ...trace.SpanStartOption) (context.Context, trace.Span) {
	if strings.HasSuffix(name, string(tracing.Swap)) {
		s.hook.call()
	}
	return s.Tracer.Start(ctx, name, options...)
}

// The node's estimate of the quorum's time jumps beyond the new deadline during the renewal, but no
// member's clock does.
func TestRenewalSurvivesWrongEstimateOfQuorumTime(t *testing.T) {
	hook := new(swapHook)
	b := buckettest.Alone(t, driver.Options{Traces: hook}).Bucket
	put, err := bucket.Propose(t.Context(), b, withTTL(time.Hour))
	require.NoError(t, err)
	hook.call = func() { b.Store().Driver.Clocks.Record(b.Store().Name(), time.Now(), 3*time.Hour, time.Microsecond) }
	renewed, err := bucket.Extend(t.Context(), b, bucket.Query{Key: "lease"}, put.Rev, bucket.After(2*time.Hour))
	require.NoError(t, err)
	require.Equal(t, put.Rev, renewed.Since())
	estimate, _ := b.Store().Driver.Clocks.QuorumTime()
	require.Greater(t, estimate.UnixMilli(), paxos.Deadline(renewed.Ties))
}
