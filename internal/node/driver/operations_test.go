package driver

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// callResult records the completions of one call.
type callResult struct {
	n    atomic.Int32
	done chan error
}

func newCallResult() *callResult { return &callResult{done: make(chan error, 2)} }

func (e *callResult) record(_ *paxos.Entry, err error) {
	e.n.Add(1)
	e.done <- err
}

func TestCanceledCallCompletesOnceWithConsistentResult(t *testing.T) {
	d := singleNode(t)
	const workers, each = 4, 300
	var ends sync.Map
	var wg sync.WaitGroup
	for w := range workers {
		wg.Go(func() {
			for i := range each {
				ctx, cancel := context.WithCancelCause(context.Background())
				e := newCallResult()
				key := fmt.Sprint(w, "/", i)
				ends.Store(key, e)
				go func() {
					for range i % 200 {
						_ = term.Format(i) // any work: the moment is what counts
					}
					cancel(errGone)
				}()
				putThen(d, ctx, proposal{Key: key, Value: i}, e.record)
				err := <-e.done
				if err != nil && !errors.Is(err, errGone) {
					t.Errorf("key %s: %v", key, err)
				}
				if err == nil || !errors.Is(err, status.ErrIndeterminate) {
					if _, got := get(d, key); errors.Is(got, status.ErrNotFound) != (err != nil) {
						t.Errorf("key %s: put %v, get %v", key, err, got)
					}
				}
			}
		})
	}
	wg.Wait()
	ends.Range(func(key, e any) bool {
		require.EqualValues(t, 1, e.(*callResult).n.Load(), key)
		return true
	})
	require.Empty(t, d.calls.all.Items)
	require.True(t, d.Quorum())
}

var errGone = errors.New("gone")

func TestQuorumLossCancelsOnlyCallsThatDoNotRetry(t *testing.T) {
	d, _, _ := newDriver(t, 3)
	done := make(chan error, 2)
	for _, policy := range []WithoutQuorum{Return, Retry} {
		d.state.Lock()
		d.quorum = true // as it was a moment ago
		d.state.Unlock()
		d.start(t.Context(), &call{scope: openScope, policy: policy, request: paxos.Request{Kind: paxos.Put, Key: "k"},
			complete: func(_ paxos.Result, err error) { done <- err }})
	}
	d.onQuorumLost(false, d.calls.last.Load())
	require.Equal(t, status.ErrNoQuorum, <-done, "nothing was proposed")
	require.Empty(t, done)
	require.Len(t, d.calls.all.Items, 1)
}

// The goroutine that has detected the loss may be delayed until the quorum is back.
func TestLateCancellationSparesCallsAfterQuorumLoss(t *testing.T) {
	d, _, _ := newDriver(t, 3)
	lastBeforeLoss := d.calls.last.Load()
	d.state.Lock()
	d.quorum = true
	d.state.Unlock()
	done := make(chan error, 1)
	d.start(t.Context(), &call{scope: openScope, policy: Return, request: paxos.Request{Kind: paxos.Put, Key: "k"},
		complete: func(_ paxos.Result, err error) { done <- err }})
	d.onQuorumLost(false, lastBeforeLoss)
	require.Empty(t, done)
	require.Len(t, d.calls.all.Items, 1)
}

func TestCallErrorsNameTheirCause(t *testing.T) {
	cancelled, cancel := context.WithCancelCause(context.Background())
	cancel(errGone)
	late, stop := context.WithDeadline(context.Background(), time.Now())
	defer stop()
	do := func(d *Driver, ctx context.Context, q proposal) error {
		e := newCallResult()
		putThen(d, ctx, q, e.record)
		return expect.Receive(t, "the result of the call", e.done)
	}
	t.Run("no quorum", func(t *testing.T) {
		d, _, _ := newDriver(t, 3)
		require.ErrorIs(t, do(d, context.Background(), proposal{Policy: Return}), status.ErrNoQuorum)
		err := do(d, late, proposal{})
		require.ErrorIs(t, err, status.ErrNoQuorum, "a deadline says why")
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, errGone, do(d, cancelled, proposal{}), "a cancellation keeps its cause")
		require.EqualValues(t, 2, d.Stats.NoQuorum.Load())
	})
	t.Run("quorum", func(t *testing.T) {
		d := singleNode(t)
		require.Equal(t, errGone, do(d, cancelled, proposal{}))
		require.ErrorIs(t, do(d, late, proposal{}), context.DeadlineExceeded)
		require.NotErrorIs(t, do(d, late, proposal{}), status.ErrNoQuorum)
		require.EqualValues(t, 2, d.Stats.Timeout.Load())
	})
	t.Run("busy", func(t *testing.T) {
		d, _, _ := newDriver(t, 3)
		all, err := d.Admit(&d.Stats.PutTime, DefaultLimits.UnderWay-callBytes)
		require.NoError(t, err)
		_, err = d.Admit(&d.Stats.PutTime, 0)
		require.ErrorIs(t, err, status.ErrBusy)
		require.EqualValues(t, 1, d.Stats.Busy.Load())
		all.End()
		require.Zero(t, d.inFlight.used.Load())
	})
	t.Run("no cluster service", func(t *testing.T) {
		n := &drivertest.Node{Called: drivertest.NodeName(t)}
		d := unattached(n)
		require.ErrorIs(t, do(d, context.Background(), proposal{Policy: Return}), status.ErrNoQuorum)
		require.ErrorIs(t, do(d, late, proposal{}), status.ErrNoQuorum)
		d.Resize(context.Background(), 3, func(err error) { require.ErrorIs(t, err, status.ErrClosed) })
		require.ErrorIs(t, d.Attach(&drivertest.Process{On: n.Called}, Options{}, nil), nil)
	})
}

func TestContextHookIsReleasedInEitherOrder(t *testing.T) {
	for range 2000 {
		var w contextHook
		ctx, cancel := context.WithCancel(context.Background())
		tied := &countingContext{Context: ctx}
		var wg sync.WaitGroup
		wg.Go(w.release)
		wg.Go(func() { w.register(tied, func() {}) })
		wg.Wait()
		cancel()
		require.Zero(t, tied.hooks.Load())
	}
}

// countingContext counts its registered AfterFunc hooks.
type countingContext struct {
	context.Context
	hooks atomic.Int32
}

func (c *countingContext) AfterFunc(f func()) func() bool {
	c.hooks.Add(1)
	stop := context.AfterFunc(c.Context, f)
	return func() bool { c.hooks.Add(-1); return stop() }
}

func TestSecondClusterServiceIsRejected(t *testing.T) {
	d, _, p := newDriver(t, 1)
	require.NoError(t, d.Attach(p, Options{}, nil), "the same again")
	require.ErrorIs(t, d.Attach(&drivertest.Process{On: p.On, ID: 1}, Options{}, nil), status.ErrAlreadyStarted)
}

// A call that is canceled in the queue has proposed nothing, and leaves nothing behind.
func TestCallsBeyondConcurrencyLimitQueueInOrder(t *testing.T) {
	d, _, _ := newDriver(t, 3)
	cfg := &paxos.Config{Cluster: 1, Epoch: 1, Size: 3, Seats: []paxos.Seat{
		{Node: paxos.NodeID{Name: "x@host", Incarnation: 1}}, {Node: paxos.NodeID{Name: "y@host", Incarnation: 1}}}}
	d.post([]paxos.Envelope{{From: cfg.Seats[0].Node, To: d.Self(), Body: paxos.ConfigChosen{Config: cfg}}})
	const more = 50
	all, cancelAll := context.WithCancelCause(t.Context())
	cancels := make([]context.CancelCauseFunc, minConcurrency+more)
	ends := make([]*callResult, minConcurrency+more)
	for i := range ends {
		ctx, cancel := context.WithCancelCause(all)
		cancels[i], ends[i] = cancel, newCallResult()
		putThen(d, ctx, proposal{Key: i, Value: i}, ends[i].record)
	}
	running := func() (active, queued int) {
		d.stepAndWait(func(n *machine.Node, _ *paxos.Output) { active, queued = n.Active(), d.calls.queue.Len() })
		return active, queued
	}
	requireRunning := func(active, queued int) {
		t.Helper()
		a, q := running()
		require.Equal(t, []int{active, queued}, []int{a, q})
	}
	requireRunning(minConcurrency, more)
	cancels[minConcurrency+1](errGone)
	require.Equal(t, errGone, expect.Receive(t, "the end of one that waits", ends[minConcurrency+1].done))
	requireRunning(minConcurrency, more-1)
	cancels[0](errGone)
	require.Equal(t, errGone, expect.Receive(t, "the end of one that runs", ends[0].done))
	requireRunning(minConcurrency, more-2)
	require.Nil(t, d.calls.all.Items[paxos.OpID(minConcurrency+1)].queued, "the first that waited goes first")
	require.NotNil(t, d.calls.all.Items[paxos.OpID(minConcurrency+3)].queued)
	cancelAll(status.ErrClosed)
	for i, e := range ends {
		if i != 0 && i != minConcurrency+1 {
			require.Equal(t, status.ErrClosed, expect.Receive(t, "the end of the rest", e.done))
		}
	}
	requireRunning(0, 0)
	require.Empty(t, d.calls.all.Items)
}
