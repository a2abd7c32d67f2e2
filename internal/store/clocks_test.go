package store

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// hasRead sets what this node knows of the clock of a member.
func (s *Store) hasRead(name string, ahead, doubt time.Duration) {
	now := time.Now()
	s.clocks.mu.Lock()
	s.clocks.of[name] = &clock{showed: now.Add(ahead).Round(0), at: now, doubt: doubt}
	s.clocks.mu.Unlock()
	s.judgeClocks()
}

// logged is what a store has logged about clocks. Its timers may log at any time.
type logged struct {
	mu  sync.Mutex
	log bytes.Buffer
}

func (l *logged) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.log.Write(b)
}

// take returns the lines, and forgets them.
func (l *logged) take() (lines []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, line := range strings.Split(l.log.String(), "\n") {
		if strings.Contains(line, "clock") {
			lines = append(lines, line)
		}
	}
	l.log.Reset()
	return lines
}

// clocked is a store in a cluster of a size, which knows how far the other clocks are ahead.
func clocked(t *testing.T, size int, ahead ...time.Duration) (*Store, *logged) {
	var log logged
	h, _, _ := fakeHostWith(t, Options{Size: 1, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	require.Eventually(t, func() bool { h.Tick(); return h.Quorum() }, patience, time.Millisecond)
	cfg := *h.config()
	for i := 1; i < size; i++ {
		cfg = cfg.Grow()
		cfg = cfg.Add(paxos.NodeID{Name: fmt.Sprint("m", i), Incarnation: 1})
	}
	h.mu.Lock()
	var out paxos.Output
	h.core.Step(now(), paxos.Envelope{From: h.Self(), To: h.Self(), Body: paxos.ConfigChosen{Config: &cfg}}, &out)
	h.mu.Unlock()
	require.Len(t, h.config().Seats, size)
	for i, d := range ahead {
		h.hasRead(fmt.Sprint("m", i+1), d, time.Millisecond)
	}
	return h, &log
}

func (s *Store) config() *paxos.Config {
	cfg, _, _ := s.Membership()
	return cfg
}

// The time by which deadlines are judged is that which a quorum of clocks has reached.
func TestQuorumClock(t *testing.T) {
	const hour = time.Hour
	for name, x := range map[string]struct {
		size  int
		ahead []time.Duration
		want  time.Duration // ahead of this node's clock
	}{
		"alone":                        {1, nil, 0},
		"two, the other is fast":       {2, []time.Duration{hour}, 0},
		"two, the other is slow":       {2, []time.Duration{-hour}, -hour},
		"not read yet":                 {3, nil, 0},
		"another is fast":              {3, []time.Duration{hour, 0}, 0},
		"another is slow":              {3, []time.Duration{-hour, 0}, 0},
		"this one is fast":             {3, []time.Duration{-hour, -hour}, -hour},
		"this one is slow":             {3, []time.Duration{hour, hour}, hour},
		"five, two are fast, one slow": {5, []time.Duration{hour, hour, 0, -hour}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			h, _ := clocked(t, x.size, x.ahead...)
			quorum, own := h.Clock()
			require.InDelta(t, x.want, quorum.Sub(own), float64(50*time.Millisecond))
			require.False(t, h.LatestClock().Before(quorum))
			require.Equal(t, x.want != 0, h.ClockTrouble() != "")
		})
	}
}

// The log says once that a clock is wrong, and whose, and once that it is right again.
func TestWrongClocksAreLogged(t *testing.T) {
	lines := (*logged).take
	h, log := clocked(t, 3, 0, 0)
	require.Empty(t, lines(log))
	for range 2 {
		h.hasRead("m1", time.Hour, time.Millisecond)
	}
	said := lines(log)
	require.Len(t, said, 1)
	require.Contains(t, said[0], "level=WARN")
	require.Contains(t, said[0], "the clock of m1 is 1h0m0s ahead of this node's;")
	h.hasRead("m2", 3*time.Second, 5*time.Second)
	require.Empty(t, lines(log), "within doubt")
	h.hasRead("m1", 0, time.Millisecond)
	said = lines(log)
	require.Len(t, said, 1)
	require.Contains(t, said[0], "the clock of m1 is right again")

	h, log = clocked(t, 3, 0, 0)
	h.hasRead("m1", -time.Hour, time.Millisecond)
	h.hasRead("m2", -time.Hour, time.Millisecond)
	said = lines(log)
	require.Len(t, said, 3)
	require.Contains(t, said[0], "the clock of m1 is 1h0m0s behind")
	require.Contains(t, said[1], "the clock of "+h.Name()+" is 1h0m0s ahead of those of the other members;")
	require.Contains(t, said[2], "the clock of m1 is right again")
}

// blockedLog takes no line until it is free.
type blockedLog struct{ line, free chan struct{} }

func (l blockedLog) Write(b []byte) (int, error) {
	l.line <- struct{}{}
	<-l.free
	return len(b), nil
}

// The node goes on while the log does not take the line about a clock.
func TestClocksWithABlockedLog(t *testing.T) {
	h, b := alone(t)
	log := blockedLog{make(chan struct{}), make(chan struct{})}
	h.log.Store(slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelInfo})))
	go h.hasRead("m1", time.Hour, 0)
	receive(t, "the line", log.line)
	defer close(log.free)
	ticked := make(chan struct{})
	go func() { h.tick(); close(ticked) }()
	receive(t, "a tick", ticked)
	_, err := put(b, Query{Key: 1, Value: 1})
	require.NoError(t, err)
}

func TestDiagnosticsHaveOffsetsOfReadClocks(t *testing.T) {
	h, _ := clocked(t, 3, time.Minute)
	clocks := h.Diagnostics().Clocks
	require.InDelta(t, time.Minute.Microseconds(), clocks["m1"].Ahead, 50_000)
	require.Equal(t, int64(1000), clocks["m1"].Doubt)
	require.NotContains(t, clocks, "m2")
}
