package driver

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// blockedLog takes no line until it is free.
type blockedLog struct{ line, free chan struct{} }

func (l blockedLog) Write(b []byte) (int, error) {
	l.line <- struct{}{}
	<-l.free
	return len(b), nil
}

func TestBlockedClockWarningDoesNotStallNode(t *testing.T) {
	d := singleNode(t)
	log := blockedLog{make(chan struct{}), make(chan struct{})}
	d.log.Store(slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelInfo})))
	go d.Clocks.Record("m1", time.Now(), time.Hour, 0)
	expect.Receive(t, "the line", log.line)
	defer close(log.free)
	ticked := make(chan struct{})
	go func() { d.tick(); close(ticked) }()
	expect.Receive(t, "a tick", ticked)
	_, err := put(d, proposal{Key: 1, Value: 1})
	require.NoError(t, err)
}

func TestDiagnosticsHaveOffsetsOfReadClocks(t *testing.T) {
	d := singleNode(t)
	d.Clocks.Record("m1", time.Now(), time.Minute, time.Millisecond)
	offsets := d.Diagnostics().Clocks
	require.InDelta(t, time.Minute.Microseconds(), offsets["m1"].Ahead, 50_000)
	require.Equal(t, int64(1000), offsets["m1"].Doubt)
	require.NotContains(t, offsets, "m2")
}
