package clocks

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

// hasRead records a sample that was taken just now.
func (e *Estimator) hasRead(name string, ahead, uncertainty time.Duration) {
	e.Record(name, time.Now(), ahead, uncertainty)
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

// clocked returns the estimator of m0 in a cluster of the given size. ahead are the offsets of m1, m2 and so on.
func clocked(size int, ahead ...time.Duration) (*Estimator, *logged) {
	var log logged
	cfg := &paxos.Config{Cluster: 1, Epoch: 1, Size: size}
	for i := range size {
		cfg.Seats = append(cfg.Seats, paxos.Seat{Node: paxos.NodeID{Name: fmt.Sprint("m", i), Incarnation: 1}})
	}
	h := New(Config{Name: "m0", Membership: func() *paxos.Config { return cfg }, OnFirstSample: func() {},
		Logger: func() *slog.Logger { return slog.New(slog.NewTextHandler(&log, nil)) }})
	for i, d := range ahead {
		h.hasRead(fmt.Sprint("m", i+1), d, time.Millisecond)
	}
	return h, &log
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
			h, _ := clocked(x.size, x.ahead...)
			quorum, own := h.QuorumTime()
			require.InDelta(t, x.want, quorum.Sub(own), float64(50*time.Millisecond))
			require.False(t, h.LatestTime().Before(quorum))
			require.Equal(t, x.want != 0, h.DescribeSkew() != "")
		})
	}
}

// The log says once that a clock is wrong, and whose, and once that it is right again.
func TestWrongClocksAreLogged(t *testing.T) {
	lines := (*logged).take
	h, log := clocked(3, 0, 0)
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

	h, log = clocked(3, 0, 0)
	h.hasRead("m1", -time.Hour, time.Millisecond)
	h.hasRead("m2", -time.Hour, time.Millisecond)
	said = lines(log)
	require.Len(t, said, 3)
	require.Contains(t, said[0], "the clock of m1 is 1h0m0s behind")
	require.Contains(t, said[1], "the clock of m0 is 1h0m0s ahead of those of the other members;")
	require.Contains(t, said[2], "the clock of m1 is right again")
}
