package logqueue

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// sink calls before ahead of each write.
type sink struct {
	bytes.Buffer
	before func()
}

func (s *sink) Write(p []byte) (int, error) {
	s.before()
	return s.Buffer.Write(p)
}

func logTo(before func()) (*slog.Logger, *sink) {
	s := &sink{before: before}
	return Wrap(slog.New(slog.NewTextHandler(s, nil))), s
}

// synctest also fails each of these tests if a goroutine stays behind.
func TestHealthyLogIsWrittenBeforeReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, s := logTo(func() {})
		log.With("a", 1).Info("first")
		require.Contains(t, s.String(), "msg=first a=1")
	})
}

func TestBlockedLogDropsOldestLinesAndCountsThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		resume := make(chan struct{})
		log, s := logTo(func() { <-resume })
		began, before := time.Now(), Dropped()
		for range 1 + maxLines + 9 {
			log.Info("filler")
		}
		log.Error("final")
		require.Equal(t, maxWait, time.Since(began))
		Flush(log)
		require.Equal(t, maxWait+flushTimeout, time.Since(began))
		close(resume)
		Flush(log)
		require.EqualValues(t, 10, Dropped()-before)
		require.Contains(t, s.String(), "lines=10\n")
		require.True(t, strings.HasSuffix(s.String(), "msg=final\n"))
	})
}

func TestSlowLogDelaysCallersWithinBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, s := logTo(func() { time.Sleep(5 * time.Millisecond) })
		began := time.Now()
		for range 100 {
			log.Info("line")
		}
		require.Less(t, time.Since(began), 2*maxWait)
		Flush(log)
		require.Equal(t, 100, strings.Count(s.String(), "\n"))
	})
}
