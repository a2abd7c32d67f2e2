package driver

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status/logqueue"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
)

// slowLog takes a fixed time for each line.
type slowLog struct {
	delay time.Duration
	lines chan string
}

func (l slowLog) Write(p []byte) (int, error) {
	time.Sleep(l.delay)
	l.lines <- string(p)
	return len(p), nil
}

// written returns the lines that are complete.
func (l slowLog) written() string {
	var all strings.Builder
	for len(l.lines) > 0 {
		all.WriteString(<-l.lines)
	}
	return all.String()
}

// The program may exit as soon as the driver has stopped, so the reason must be in the log by then.
// A blocked log delays the stop by a bounded time.
func TestFailureIsLoggedBeforeDriverStops(t *testing.T) {
	for delay, logged := range map[time.Duration]bool{500 * time.Millisecond: true, time.Hour: false} {
		t.Run(delay.String(), func(t *testing.T) {
			n := &drivertest.Node{Called: drivertest.NodeName(t)}
			d := unattached(n)
			synctest.Test(t, func(t *testing.T) {
				log := slowLog{delay, make(chan string, 1)}
				d.log.Store(logqueue.Wrap(slog.New(slog.NewTextHandler(log, nil))))
				began := time.Now()
				d.Fail(errGone)
				require.Error(t, d.Context().Err())
				require.Less(t, time.Since(began), 2*time.Second)
				require.Equal(t, logged, strings.Contains(log.written(), errGone.Error()))
				time.Sleep(delay) // in fake time, until the queue's goroutine exits
			})
		})
	}
}

func TestAttachQueuesLogLines(t *testing.T) {
	d, _, _ := newDriverWith(t, Options{Size: 1, Logger: slog.New(slog.DiscardHandler)})
	require.Same(t, d.Logger(), logqueue.Wrap(d.Logger()), "Wrap returns a logger that already has a queue")
}
