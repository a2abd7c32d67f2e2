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

// recordNow records a sample that was taken just now.
func (e *Estimator) recordNow(name string, ahead, uncertainty time.Duration) {
	e.Record(name, time.Now(), ahead, uncertainty)
}

// clockLog is what a store has logged about clocks. Its timers may log at any time.
type clockLog struct {
	mu  sync.Mutex
	log bytes.Buffer
}

func (l *clockLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.log.Write(b)
}

// take returns the lines, and forgets them.
func (l *clockLog) take() (lines []string) {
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

// newEstimator returns the estimator of m0 in a cluster of the given size. ahead are the offsets of
// m1, m2 and so on.
func newEstimator(size int, ahead ...time.Duration) (*Estimator, *clockLog) {
	var log clockLog
	cfg := &paxos.Config{Cluster: 1, Epoch: 1, Size: size}
	for i := range size {
		cfg.Seats = append(cfg.Seats, paxos.Seat{Node: paxos.NodeID{Name: fmt.Sprint("m", i), Incarnation: 1}})
	}
	e := New(Config{Name: "m0", Membership: func() *paxos.Config { return cfg }, OnFirstSample: func() {},
		Logger: func() *slog.Logger { return slog.New(slog.NewTextHandler(&log, nil)) }})
	for i, d := range ahead {
		e.recordNow(fmt.Sprint("m", i+1), d, time.Millisecond)
	}
	return e, &log
}

func TestQuorumTimeIsReachedByQuorumOfClocks(t *testing.T) {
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
			e, _ := newEstimator(x.size, x.ahead...)
			quorum, own := e.QuorumTime()
			require.InDelta(t, x.want, quorum.Sub(own), float64(50*time.Millisecond))
			require.False(t, e.LatestTime().Before(quorum))
			require.Equal(t, x.want != 0, e.DescribeSkew() != "")
		})
	}
}

func TestSkewAndRecoveryAreLoggedOnce(t *testing.T) {
	lines := (*clockLog).take
	e, log := newEstimator(3, 0, 0)
	require.Empty(t, lines(log))
	for range 2 {
		e.recordNow("m1", time.Hour, time.Millisecond)
	}
	got := lines(log)
	require.Len(t, got, 1)
	require.Contains(t, got[0], "level=WARN")
	require.Regexp(t, `node=m1 offset="1h0m0s ahead[^"]*this node`, got[0])
	e.recordNow("m2", 3*time.Second, 5*time.Second)
	require.Empty(t, lines(log), "within the uncertainty")
	e.recordNow("m1", 0, time.Millisecond)
	got = lines(log)
	require.Len(t, got, 1)
	require.Contains(t, got[0], `synchronized again" node=m1`)

	e, log = newEstimator(3, 0, 0)
	e.recordNow("m1", -time.Hour, time.Millisecond)
	e.recordNow("m2", -time.Hour, time.Millisecond)
	got = lines(log)
	require.Len(t, got, 3)
	require.Contains(t, got[0], `node=m1 offset="1h0m0s behind`)
	require.Regexp(t, `node=m0 offset="1h0m0s ahead[^"]*other members`, got[1])
	require.Contains(t, got[2], `synchronized again" node=m1`)
}
