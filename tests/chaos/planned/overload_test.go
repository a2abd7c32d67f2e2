//go:build linux

package planned

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	// maxRunnablePerCPU is the number of runnable threads above which the machine is overloaded.
	maxRunnablePerCPU = 6
	// loadInterval is the time between two samples of that number.
	loadInterval = 50 * time.Millisecond
)

// loadMeter judges samples of the number of runnable threads.
type loadMeter struct {
	cpus int
	// mean is an exponential moving average, because single samples vary widely.
	mean                float64
	samples, overloaded int
}

func (m *loadMeter) add(runnable int) (isOverloaded bool) {
	m.mean += (float64(runnable) - m.mean) / 5
	m.samples++
	isOverloaded = m.mean > float64(maxRunnablePerCPU*m.cpus)
	if isOverloaded {
		m.overloaded++
	}
	return isOverloaded
}

// runnableThreads returns the fourth field of /proc/loadavg: see proc_loadavg(5).
func runnableThreads() (count int, _ error) {
	text, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return 0, err
	}
	var average float64
	_, err = fmt.Sscanf(string(text), "%f %f %f %d/", &average, &average, &average, &count)
	return count, err
}

// signalOverload maintains OverloadFile until the run ends, and then logs for how long it existed.
func (w *world) signalOverload() {
	path, meter := filepath.Join(w.dir, OverloadFile), loadMeter{cpus: runtime.NumCPU()}
	w.clients.Go(func() {
		defer os.Remove(path)
		for exists := false; !w.ended.Load(); time.Sleep(loadInterval) {
			runnable, err := runnableThreads()
			if !assert.NoError(w.t, err) {
				return
			}
			if meter.add(runnable) == exists {
				continue
			}
			exists = !exists
			if exists {
				assert.NoError(w.t, os.WriteFile(path, nil, 0o600))
			} else {
				assert.NoError(w.t, os.Remove(path))
			}
		}
		w.t.Logf("the machine was overloaded for %d%% of the run", 100*meter.overloaded/max(meter.samples, 1))
	})
}

func (w *world) awaitCapacity(ctx context.Context) { AwaitCapacity(ctx, w.dir, MaxRoundDelay) }

func TestOnlyLastingLoadIsOverload(t *testing.T) {
	m := loadMeter{cpus: 2}
	addSeveral := func(runnable int) (isOverloaded bool) {
		for range 20 {
			isOverloaded = m.add(runnable)
		}
		return isOverloaded
	}
	assert.False(t, m.add(30))
	assert.True(t, addSeveral(30))
	assert.False(t, addSeveral(8))
}

func TestOverloadDelaysRoundForLimitedTime(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, OverloadFile)
	synctest.Test(t, func(t *testing.T) {
		delay := func() time.Duration {
			began := time.Now()
			AwaitCapacity(t.Context(), dir, MaxRoundDelay)
			return time.Since(began)
		}
		assert.Zero(t, delay())
		require.NoError(t, os.WriteFile(path, nil, 0o600))
		assert.Equal(t, MaxRoundDelay, delay())
		time.AfterFunc(time.Second, func() { assert.NoError(t, os.Remove(path)) })
		assert.InDelta(t, time.Second+overloadPoll, delay(), float64(overloadPoll))
	})
}
