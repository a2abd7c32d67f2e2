package driver

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/expect"
)

// ending counts the ends of one call.
type ending struct {
	n    atomic.Int32
	done chan error
}

func newEnding() *ending { return &ending{done: make(chan error, 2)} }

func (e *ending) end(_ *paxos.Entry, err error) {
	e.n.Add(1)
	e.done <- err
}

// A call whose context ends at any moment ends exactly once, and its result agrees with
// the state afterwards.
func TestCancelledAtAnyMoment(t *testing.T) {
	h := alone(t)
	const workers, each = 4, 300
	var ends sync.Map
	var wg sync.WaitGroup
	for w := range workers {
		wg.Go(func() {
			for i := range each {
				ctx, cancel := context.WithCancelCause(context.Background())
				e := newEnding()
				key := fmt.Sprint(w, "/", i)
				ends.Store(key, e)
				go func() {
					for range rand.IntN(200) {
						_ = term.Format(i) // any work: the moment is what counts
					}
					cancel(errGone)
				}()
				putThen(h, ctx, proposal{Key: key, Value: i}, e.end)
				err := <-e.done
				if err != nil && !errors.Is(err, errGone) {
					t.Errorf("key %s: %v", key, err)
				}
				if err == nil || !errors.Is(err, status.ErrIndeterminate) {
					if _, got := get(h, key); errors.Is(got, status.ErrNotFound) != (err != nil) {
						t.Errorf("key %s: put %v, get %v", key, err, got)
					}
				}
			}
		})
	}
	wg.Wait()
	ends.Range(func(key, e any) bool {
		require.EqualValues(t, 1, e.(*ending).n.Load(), key)
		return true
	})
	require.Empty(t, h.calls.all.Items)
	require.True(t, h.Quorum())
}

var errGone = errors.New("gone")

// A call that does not wait for a quorum ends when the quorum is lost; others go on
// waiting.
func TestQuorumLostEndsCalls(t *testing.T) {
	h, _, _ := fakeHost(t, 3)
	done := make(chan error, 2)
	for _, policy := range []WithoutQuorum{Return, Retry} {
		h.state.Lock()
		h.quorum = true // as it was a moment ago
		h.state.Unlock()
		h.start(t.Context(), &call{scope: openScope, policy: policy, request: paxos.Request{Kind: paxos.Put, Key: "k"},
			end: func(_ paxos.Result, err error) { done <- err }})
	}
	h.quorumLost(false)
	require.Equal(t, status.ErrNoQuorum, <-done, "nothing was proposed")
	require.Empty(t, done)
	require.Len(t, h.calls.all.Items, 1)
}

func TestErrorsOfCalls(t *testing.T) {
	cancelled, cancel := context.WithCancelCause(context.Background())
	cancel(errGone)
	late, stop := context.WithDeadline(context.Background(), time.Now())
	defer stop()
	do := func(h *Driver, ctx context.Context, q proposal) error {
		e := newEnding()
		putThen(h, ctx, q, e.end)
		return expect.Receive(t, "the end of the call", e.done)
	}
	t.Run("no quorum", func(t *testing.T) {
		h, _, _ := fakeHost(t, 3)
		require.ErrorIs(t, do(h, context.Background(), proposal{Policy: Return}), status.ErrNoQuorum)
		err := do(h, late, proposal{})
		require.ErrorIs(t, err, status.ErrNoQuorum, "a deadline says why")
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, errGone, do(h, cancelled, proposal{}), "who cancels knows why")
		require.EqualValues(t, 2, h.Stats.NoQuorum.Load())
	})
	t.Run("quorum", func(t *testing.T) {
		h := alone(t)
		require.Equal(t, errGone, do(h, cancelled, proposal{}))
		require.ErrorIs(t, do(h, late, proposal{}), context.DeadlineExceeded)
		require.NotErrorIs(t, do(h, late, proposal{}), status.ErrNoQuorum)
		require.EqualValues(t, 2, h.Stats.Timeout.Load())
	})
	t.Run("busy", func(t *testing.T) {
		h, _, _ := fakeHost(t, 3)
		all, err := h.Admit(&h.Stats.PutTime, DefaultLimits.UnderWay-callBytes)
		require.NoError(t, err)
		_, err = h.Admit(&h.Stats.PutTime, 0)
		require.ErrorIs(t, err, status.ErrBusy)
		require.EqualValues(t, 1, h.Stats.Busy.Load())
		all.End()
		require.Zero(t, h.underWay.Load())
	})
	t.Run("no cluster service", func(t *testing.T) {
		n := &drivertest.Node{Called: drivertest.NodeName(t)}
		h := unattached(n)
		require.ErrorIs(t, do(h, context.Background(), proposal{Policy: Return}), status.ErrNoQuorum)
		require.ErrorIs(t, do(h, late, proposal{}), status.ErrNoQuorum)
		h.Resize(context.Background(), 3, func(err error) { require.ErrorIs(t, err, status.ErrClosed) })
		require.ErrorIs(t, h.Attach(&drivertest.Process{On: n.Called}, Options{}, nil), nil)
	})
}

// A waiter releases its context whether the end or the call of hold comes first.
func TestWaiter(t *testing.T) {
	for range 2000 {
		var w waiter
		ctx, cancel := context.WithCancel(context.Background())
		tied := &tiedContext{Context: ctx}
		var wg sync.WaitGroup
		wg.Go(w.release)
		wg.Go(func() { w.hold(tied, func() {}) })
		wg.Wait()
		cancel()
		require.Zero(t, tied.ties.Load())
	}
}

// tiedContext counts what waits for it.
type tiedContext struct {
	context.Context
	ties atomic.Int32
}

func (c *tiedContext) AfterFunc(f func()) func() bool {
	c.ties.Add(1)
	stop := context.AfterFunc(c.Context, f)
	return func() bool { c.ties.Add(-1); return stop() }
}

// A node has one cluster service.
func TestAttachTwice(t *testing.T) {
	h, _, p := fakeHost(t, 1)
	require.NoError(t, h.Attach(p, Options{}, nil), "the same again")
	require.ErrorIs(t, h.Attach(&drivertest.Process{On: p.On, ID: 1}, Options{}, nil), status.ErrAlreadyStarted)
}

// If there are more calls than may run at once, the others wait in order. A call that is
// given up while it waits has proposed nothing, and leaves nothing behind.
func TestCallsWaitForTheirTurn(t *testing.T) {
	h, _, _ := fakeHost(t, 3)
	cfg := &paxos.Config{Cluster: 1, Epoch: 1, Size: 3, Seats: []paxos.Seat{
		{Node: paxos.NodeID{Name: "x@host", Incarnation: 1}}, {Node: paxos.NodeID{Name: "y@host", Incarnation: 1}}}}
	h.post([]paxos.Envelope{{From: cfg.Seats[0].Node, To: h.Self(), Body: paxos.ConfigChosen{Config: cfg}}})
	const more = 50
	all, cancelAll := context.WithCancelCause(t.Context())
	cancels := make([]context.CancelCauseFunc, atOnce+more)
	ends := make([]*ending, atOnce+more)
	for i := range ends {
		ctx, cancel := context.WithCancelCause(all)
		cancels[i], ends[i] = cancel, newEnding()
		putThen(h, ctx, proposal{Key: i, Value: i}, ends[i].end)
	}
	running := func() (active, queued int) {
		h.await(func(n *machine.Node, _ *paxos.Output) { active, queued = n.Active(), h.calls.queue.Len() })
		return active, queued
	}
	requireRunning := func(active, queued int) {
		t.Helper()
		a, q := running()
		require.Equal(t, []int{active, queued}, []int{a, q})
	}
	requireRunning(atOnce, more)
	cancels[atOnce+1](errGone)
	require.Equal(t, errGone, expect.Receive(t, "the end of one that waits", ends[atOnce+1].done))
	requireRunning(atOnce, more-1)
	cancels[0](errGone)
	require.Equal(t, errGone, expect.Receive(t, "the end of one that runs", ends[0].done))
	requireRunning(atOnce, more-2)
	require.Nil(t, h.calls.all.Items[paxos.OpID(atOnce+1)].place, "the first that waited goes first")
	require.NotNil(t, h.calls.all.Items[paxos.OpID(atOnce+3)].place)
	cancelAll(status.ErrClosed)
	for i, e := range ends {
		if i != 0 && i != atOnce+1 {
			require.Equal(t, status.ErrClosed, expect.Receive(t, "the end of the rest", e.done))
		}
	}
	requireRunning(0, 0)
	require.Empty(t, h.calls.all.Items)
}
