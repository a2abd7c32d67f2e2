package hosting

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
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
		in := &Instance{host: &Host{spec: spec{Options: Options{Shutdown: 10 * time.Second}}}, entity: new(hostedEntity)}
		in.inbox.load = new(load)
		for range minSamples {
			in.entity.times.add(100 * time.Millisecond)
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
		singleton := &Instance{host: &Host{spec: spec{singleton: true}}}
		require.Equal(t, 200*time.Millisecond, delay(52, Request{Op: Cast, Sender: singleton}, time.Hour))
		require.Zero(t, delay(1000, cast, senderReserve))
		require.Equal(t, maxSenderDelay, delay(1000, cast, time.Hour))
		require.Equal(t, acknowledged, in.acknowledgement(), "the instance has stalled during that delay")
	})
}

func TestEntityIsDelayedOnlyWhileNothingWaitsForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const requested = 2 * time.Second
		delay := func(handling Op, prepare func(*Instance)) time.Duration {
			sender := &Instance{host: new(Host), entity: new(hostedEntity)}
			sender.entity.instance, sender.inbox.load, sender.handling = sender, new(load), &attempt{Request: Request{Op: handling}}
			prepare(sender)
			began := time.Now()
			delaySender(t.Context(), &Request{Op: Cast, Sender: sender}, success(requested.Milliseconds()), began.Add(time.Hour))
			return time.Since(began)
		}
		alone := func(*Instance) {}
		require.Equal(t, requested, delay(Cast, alone))
		require.Equal(t, requested, delay(dueAlarm, alone))
		require.Zero(t, delay(Call, alone))
		require.Zero(t, delay(Cast, func(in *Instance) { in.stopping = true }))
		require.Zero(t, delay(Cast, func(in *Instance) { in.killAt = time.Now().Add(time.Hour) }))
		require.InDelta(t, requested/2, delay(Cast, func(in *Instance) {
			time.AfterFunc(requested/2, func() {
				in.host.mu.Lock()
				defer in.host.unlock()
				in.inbox.push(new(attempt))
			})
		}), float64(senderCheckInterval))
	})
}

// On a loaded node, a burst can reach the limit before the process has handled its first wakeup.
func TestIdleTimeIsNoStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := &Instance{host: new(Host), entity: new(hostedEntity), record: new(fenced.Record)}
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
