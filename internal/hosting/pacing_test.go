package hosting

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/hosting/fenced"
)

func TestEstimateIgnoresOneStall(t *testing.T) {
	var times serviceTimes
	times.add(time.Minute)
	for range minSamples - 1 {
		require.Zero(t, times.estimate(10))
		times.add(time.Millisecond)
	}
	require.Equal(t, 10*time.Millisecond, times.estimate(10))
	for range maxSamples {
		times.add(time.Second)
	}
	require.Equal(t, 10*time.Second, times.estimate(10))
}

func TestSenderIsDelayedByExcessOfBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := &Instance{host: &Host{spec: spec{Options: Options{Shutdown: 10 * time.Second}}}, slot: new(slot)}
		in.inbox.load = new(load)
		for range minSamples {
			in.slot.times.add(100 * time.Millisecond)
		}
		delay := func(backlog int, r Request, timeout time.Duration) time.Duration {
			for in.inbox.len() < backlog {
				in.inbox.push(new(attempt))
			}
			in.begunAt = time.Now()
			delaySender(t.Context(), &r, in.acknowledgement(), time.Now().Add(timeout))
			return time.Since(in.begunAt)
		}
		cast := Request{Op: Cast}
		require.Zero(t, delay(50, cast, time.Hour))
		require.Equal(t, 200*time.Millisecond, delay(52, cast, time.Hour))
		require.Zero(t, delay(1000, Request{Op: Cast, Sender: new(Instance)}, time.Hour))
		require.Zero(t, delay(1000, cast, senderReserve))
		require.Equal(t, maxSenderDelay, delay(1000, cast, time.Hour))
		require.Equal(t, acknowledged, in.acknowledgement(), "the instance has stalled during that delay")
	})
}

// On a loaded node, a burst can reach the limit before the process has handled its first wakeup.
func TestIdleTimeIsNoStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := &Instance{host: new(Host), slot: new(slot), record: new(fenced.Record)}
		in.inbox.load, in.begunAt = new(load), time.Now()
		waiting := queue{load: new(load)}
		cast := func(n int) {
			for range n {
				waiting.push(&attempt{Request: Request{Op: Cast}})
			}
			in.take(&waiting)
		}
		time.Sleep(time.Hour)
		cast(1)
		time.Sleep(maxCastDelay / 4)
		cast(maxEntityRequests - 1)
		require.Equal(t, maxEntityRequests/16, waiting.len())
		require.Equal(t, maxCastDelay*3/4, in.castDelay(), "a stall counts from the first cast")
		in.roomTimer.Stop()
	})
}
