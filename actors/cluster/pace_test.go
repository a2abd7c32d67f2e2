package cluster

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
)

// diary is a process that records when it gets a message.
type diary struct {
	gen.Process
	mu    sync.Mutex
	times []time.Time
}

func (d *diary) at() []time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.times)
}

func (d *diary) Self() etf.Pid { return etf.Pid{} }

func (d *diary) Send(any, etf.Term) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.times = append(d.times, time.Now())
	return nil
}

// All periodic work of a program happens at the same moments, whenever it was started.
func TestTickersFireTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var often, seldom diary
		time.Sleep(123 * time.Millisecond)
		a := ergoext.NewTicker(&often, ergoext.TickInterval, nil)
		time.Sleep(456 * time.Millisecond)
		b := ergoext.NewTicker(&seldom, 2*ergoext.TickInterval, nil)
		time.Sleep(20*ergoext.TickInterval + time.Millisecond)
		require.InDelta(t, 21, len(often.at()), 1, "the first at once")
		require.InDelta(t, 11, len(seldom.at()), 1)
		require.Subset(t, often.at(), seldom.at()[1:])

		a.Pause()
		paused := len(often.at())
		time.Sleep(10 * ergoext.TickInterval)
		require.Len(t, often.at(), paused)
		a.Resume()
		time.Sleep(10 * ergoext.TickInterval)
		require.InDelta(t, paused+10, len(often.at()), 1)
		require.Subset(t, often.at(), seldom.at()[len(seldom.at())-3:])
		a.Stop()
		b.Stop()
	})
}

// If the clock jumps, a beat is neither very short nor very long.
func TestNextTickIsBoundedAfterClockJump(t *testing.T) {
	const d = time.Second
	for left, want := range map[time.Duration]time.Duration{
		d: d, 700 * time.Millisecond: 700 * time.Millisecond, time.Millisecond: d + time.Millisecond,
	} {
		require.Equal(t, want, ergoext.NextTick(time.Unix(1000, 0).Add(-left), d))
	}
}
