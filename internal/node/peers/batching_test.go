package peers

import (
	"slices"
	"testing"

	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestFrameHoldsMessagesForOneIncarnation(t *testing.T) {
	f := newFixture(t, withFrames)
	stale := urgentMessage(2)
	stale.To.Incarnation--
	f.send(urgentMessage(0), urgentMessage(1), stale, urgentMessage(3))
	require.Len(t, f.frames, 3)
	require.Equal(t, []paxos.Envelope{urgentMessage(0), urgentMessage(1)}, <-f.frames)
	require.Equal(t, []paxos.Envelope{stale}, <-f.frames)
	require.Equal(t, []paxos.Envelope{urgentMessage(3)}, <-f.frames)
	require.EqualValues(t, 3, f.stats.FramesOut.Load())
	require.EqualValues(t, 4, f.stats.MessagesOut.Load())
}

func TestDelayedMessagesAreWrittenAtTheirDeadline(t *testing.T) {
	for name, c := range map[string]struct {
		body   paxos.Body
		erased bool
		delay  int64
	}{
		"chosen":              {paxos.Chosen{Key: "k"}, false, maxDelay},
		"chosen with erasure": {paxos.Chosen{Key: "k"}, true, 0},
		"mark":                {paxos.Progress{}, false, markDelay},
		"mark with erasure":   {paxos.Progress{}, true, markDelay},
	} {
		t.Run(name, func(t *testing.T) {
			const start = 1000
			f := newFixture(t, withFrames)
			f.set.SetCapabilities(remoteID.Name, paxos.Supported())
			f.send(toRemote(c.body))
			for now := int64(start); now < start+c.delay; now++ {
				require.Equal(t, start+c.delay, f.set.PromoteDelayed(now, c.erased))
				f.set.Flush()
			}
			require.Empty(t, f.frames)
			require.EqualValues(t, Never, f.set.PromoteDelayed(start+c.delay, c.erased))
			f.set.Flush()
			require.Len(t, f.frames, 1)
		})
	}
}

func TestDelayedMessagesAreWrittenOnceTheyAreLarge(t *testing.T) {
	f := newFixture(t, withFrames)
	half := toRemote(paxos.Prepare{Ballot: paxos.Ballot{Counter: 1}, Entry: &paxos.Entry{Value: paxos.Value(make([]byte, maxDelayedBytes/2))}})
	for _, frames := range []int{0, 1} {
		f.set.EnqueueDelayed(remoteID.Name, &half)
		f.set.Flush()
		require.Len(t, f.frames, frames)
	}
}

func TestFullOutboxDropsUntilTransportCatchesUp(t *testing.T) {
	f := newFixture(t, withFrames)
	f.backlog.Store(maxTransportBacklog + 1)
	large := toRemote(paxos.Accept{Entry: &paxos.Entry{Value: paxos.Value(make([]byte, testOutboxLimit/10))}})
	require.False(t, f.set.Congested())
	for range 12 {
		f.send(large)
	}
	require.EqualValues(t, 3, f.stats.Dropped.Load(), "with their overhead, only nine fit")
	require.Empty(t, f.frames)
	require.True(t, f.set.Congested())

	f.backlog.Store(0)
	for range 9 {
		expect.Receive(t, "a queued frame", f.frames)
	}
	f.send(large)
	expect.Receive(t, "the next frame", f.frames)
}

func TestFlushReturnsWhileMessagesKeepArriving(t *testing.T) {
	f := newFixture(t, withFrames)
	const total = 2 * maxFlushBatches
	written, returned, done := 0, make(chan struct{}), make(chan struct{})
	f.onFrame = func([]paxos.Envelope) {
		written++
		if written < total {
			f.set.Enqueue(remoteID.Name, new(urgentMessage(written)))
			return
		}
		<-returned
		close(done)
	}
	go func() {
		f.send(urgentMessage(0))
		close(returned)
	}()
	expect.Receive(t, "the last frame", done)
}

func TestOutboxReleasesMemoryAfterBurst(t *testing.T) {
	f := newFixture(t, withFrames)
	for _, n := range []int{10 * containers.MaxRecycled, 10, 10} {
		for i := range n {
			f.set.Enqueue(remoteID.Name, new(urgentMessage(i)))
		}
		f.set.Flush()
	}
	require.EqualValues(t, 10*containers.MaxRecycled+20, f.stats.MessagesOut.Load())
	o := f.set.linkTo(remoteID.Name).outbox
	require.Zero(t, o.queuedBytes())
	require.LessOrEqual(t, cap(o.queue)+cap(o.spare), 2*containers.MaxRecycled)
}

func TestFramesGoToClusterServiceWithoutFrameSupport(t *testing.T) {
	f := newFixture(t, Features{})
	f.send(urgentMessage(1))
	d := expect.Receive(t, "the frame", f.service.sent)
	require.Equal(t, gen.ProcessID{Name: "cluster", Node: remoteID.Name}, d.to)
	_, _, envs, err := new(codec.Decoder).Decode(d.term.([]byte))
	require.NoError(t, err)
	require.Equal(t, []paxos.Envelope{urgentMessage(1)}, envs)
}

func markMessage(commits uint64) paxos.Envelope {
	return toRemote(paxos.Progress{Mark: paxos.Mark{Member: localID, Incarnation: 1, Commits: commits}})
}

func TestLaterMarkReplacesQueuedMark(t *testing.T) {
	f := newFixture(t, withFrames)
	f.set.SetCapabilities(remoteID.Name, paxos.Supported())
	chosen := toRemote(paxos.Chosen{Key: "k"})
	f.send(markMessage(1), chosen, markMessage(2), urgentMessage(1), markMessage(3))
	require.Equal(t, []paxos.Envelope{markMessage(3), chosen, urgentMessage(1)}, <-f.frames)

	f.send(urgentMessage(2), markMessage(4))
	require.Equal(t, []paxos.Envelope{urgentMessage(2), markMessage(4)}, <-f.frames)
}

// After a restart, requests go from the incarnation to the member ID, and marks from the member ID
// to the incarnation.
func TestMarkSharesFrameWithRequests(t *testing.T) {
	f := newFixture(t, withFrames)
	f.set.SetCapabilities(remoteID.Name, paxos.Supported())
	restarted := markMessage(1)
	restarted.From.Incarnation++
	restarted.To.Incarnation++
	for _, at := range []int{0, 1, 2} {
		requests := []paxos.Envelope{urgentMessage(1), urgentMessage(2)}
		f.send(slices.Insert(slices.Clone(requests), at, restarted)...)
		require.Equal(t, slices.Insert(requests, at, markMessage(1)), <-f.frames)
		require.Empty(t, f.frames)
	}
}

func TestMarkDoesNotShareRelayedFrame(t *testing.T) {
	f := newFixture(t, withFrames)
	f.set.SetCapabilities(remoteID.Name, paxos.Supported())
	through, forwarded := urgentMessage(1), urgentMessage(2)
	through.To.Name, forwarded.From.Name = "third", "third"
	f.send(through, markMessage(1), forwarded)
	for _, env := range []paxos.Envelope{through, markMessage(1), forwarded} {
		require.Equal(t, []paxos.Envelope{env}, <-f.frames)
	}
}

// The best of several runs counts, because a pool may drop a buffer at any time.
func TestLongFramesReuseTheirBuffer(t *testing.T) {
	o := newFixture(t, withFrames).set.outboxes.Load().byPeer[remoteID.Name]
	vote := paxos.Accept{Ballot: paxos.Ballot{Counter: 1}, Entry: &paxos.Entry{Value: paxos.Value(make([]byte, 4096))}}
	batch := slices.Repeat([]paxos.Envelope{toRemote(vote)}, 200)
	var allocations []float64
	for range 20 {
		allocations = append(allocations, testing.AllocsPerRun(1, func() { o.writeBatch(batch, func([]byte) error { return nil }) }))
	}
	require.Positive(t, o.config.Stats.FramesOut.Load())
	require.Zero(t, slices.Min(allocations))
}
