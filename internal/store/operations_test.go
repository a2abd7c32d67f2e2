package store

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

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store/faketest"
	"github.com/paxoskv/paxoskv/term"
)

// ending counts the ends of one call.
type ending struct {
	n    atomic.Int32
	done chan error
}

func newEnding() *ending { return &ending{done: make(chan error, 2)} }

func (e *ending) end(_ Answer, err error) {
	e.n.Add(1)
	e.done <- err
}

// A call whose context ends at any moment ends exactly once, and its result agrees with
// the state afterwards.
func TestCancelledAtAnyMoment(t *testing.T) {
	h, b := alone(t)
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
				putThen(b, ctx, Query{Key: key, Value: i}, e.end)
				err := <-e.done
				if err != nil && !errors.Is(err, errGone) {
					t.Errorf("key %s: %v", key, err)
				}
				if err == nil || !errors.Is(err, status.ErrIndeterminate) {
					if _, got := get(b, key); errors.Is(got, status.ErrNotFound) != (err != nil) {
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
	b := openAll(h, "B")
	done := make(chan error, 2)
	for _, policy := range []WithoutQuorum{Return, Retry} {
		h.state.Lock()
		h.quorum = true // as it was a moment ago
		h.state.Unlock()
		b.start(t.Context(), &call{bucket: b, policy: policy, request: paxos.Request{Kind: paxos.Put, Key: "k"},
			end: func(_ paxos.Result, err error) { done <- err }})
	}
	h.quorumLost(false)
	require.Equal(t, status.ErrNoQuorum, <-done, "nothing was proposed")
	require.Empty(t, done)
	require.Len(t, h.calls.all.Items, 1)
}

// No gen_server request begins on a bucket whose proposer has exited.
func TestNothingBeginsWithoutAProposer(t *testing.T) {
	_, b := alone(t)
	b.Close(Proposer)
	begin := func() error {
		e := newEnding()
		putThen(b, b.ProposerContext(), Query{Key: 1, Value: 1}, e.end)
		return receive(t, "the end of the call", e.done)
	}
	require.ErrorIs(t, begin(), status.ErrClosed)
	b.store.Open("B", Proposer)
	require.NoError(t, begin())
}

// When a proposer restarts, at whatever moment, every call ends once.
func TestProposerRestartsAtAnyMoment(t *testing.T) {
	_, b := alone(t)
	for i := range 1000 {
		e := newEnding()
		var wg sync.WaitGroup
		wg.Go(func() { putThen(b, b.ProposerContext(), Query{Key: i, Value: i}, e.end) })
		wg.Go(func() { b.store.Open("B", Proposer) })
		wg.Wait()
		if err := receive(t, "the end of the call", e.done); err != nil && !errors.Is(err, status.ErrIndeterminate) {
			require.ErrorIs(t, err, status.ErrClosed)
		}
		require.EqualValues(t, 1, e.n.Load())
	}
}

// A proposer that crashed has not called Close. Its successor cancels its requests, and the bucket stays available.
func TestProposerRestartCancelsRequestsOfPredecessor(t *testing.T) {
	h, b := alone(t)
	b.closed.Store(-restartMost.Milliseconds()) // however young the program is
	before := b.ProposerContext()
	h.Open("B", Proposer)
	require.Equal(t, status.ErrClosed, context.Cause(before))
	require.NoError(t, b.ProposerContext().Err())
	require.False(t, b.gone())
}

func TestErrorsOfCalls(t *testing.T) {
	cancelled, cancel := context.WithCancelCause(context.Background())
	cancel(errGone)
	late, stop := context.WithDeadline(context.Background(), time.Now())
	defer stop()
	do := func(b *Bucket, ctx context.Context, q Query) error {
		e := newEnding()
		putThen(b, ctx, q, e.end)
		return receive(t, "the end of the call", e.done)
	}
	t.Run("no quorum", func(t *testing.T) {
		h, _, _ := fakeHost(t, 3)
		b := openAll(h, "B")
		require.ErrorIs(t, do(b, context.Background(), Query{Policy: Return}), status.ErrNoQuorum)
		err := do(b, late, Query{})
		require.ErrorIs(t, err, status.ErrNoQuorum, "a deadline says why")
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, errGone, do(b, cancelled, Query{}), "who cancels knows why")
		require.EqualValues(t, 2, h.Stats.NoQuorum.Load())
	})
	t.Run("quorum", func(t *testing.T) {
		h, b := alone(t)
		require.Equal(t, errGone, do(b, cancelled, Query{}))
		require.ErrorIs(t, do(b, late, Query{}), context.DeadlineExceeded)
		require.NotErrorIs(t, do(b, late, Query{}), status.ErrNoQuorum)
		require.EqualValues(t, 2, h.Stats.Timeout.Load())
		b.Close(Proposer)
		require.ErrorIs(t, do(b, b.ProposerContext(), Query{}), status.ErrClosed)
		require.Nil(t, h.Bucket("B"), "a bucket that is not whole is not up")
		h.Open("B", Proposer)
		require.NoError(t, do(b, b.ProposerContext(), Query{}))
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
		n := &faketest.Node{Called: nodeName(t)}
		b := openAll(Of(n, &faketest.Process{On: n.Called}), "B")
		require.ErrorIs(t, do(b, context.Background(), Query{Policy: Return}), status.ErrNoQuorum)
		require.ErrorIs(t, do(b, late, Query{}), status.ErrNoQuorum)
		b.store.Resize(context.Background(), 3, func(err error) { require.ErrorIs(t, err, status.ErrClosed) })
		require.ErrorIs(t, b.store.Attach(&faketest.Process{On: n.Called}, Options{}, nil), nil)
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
	require.ErrorIs(t, h.Attach(&faketest.Process{On: p.On, ID: 1}, Options{}, nil), status.ErrAlreadyStarted)
}

// If there are more calls than may run at once, the others wait in order. A call that is
// given up while it waits has proposed nothing, and leaves nothing behind.
func TestCallsWaitForTheirTurn(t *testing.T) {
	h, _, _ := fakeHost(t, 3)
	b := openAll(h, "B")
	cfg := &paxos.Config{Cluster: 1, Epoch: 1, Size: 3, Seats: []paxos.Seat{
		{Node: paxos.NodeID{Name: "x@host", Incarnation: 1}}, {Node: paxos.NodeID{Name: "y@host", Incarnation: 1}}}}
	h.post([]paxos.Envelope{{From: cfg.Seats[0].Node, To: h.Self(), Body: paxos.ConfigChosen{Config: cfg}}})
	const more = 50
	cancels := make([]context.CancelCauseFunc, atOnce+more)
	ends := make([]*ending, atOnce+more)
	for i := range ends {
		ctx, cancel := context.WithCancelCause(b.ProposerContext())
		cancels[i], ends[i] = cancel, newEnding()
		putThen(b, ctx, Query{Key: i, Value: i}, ends[i].end)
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
	require.Equal(t, errGone, receive(t, "the end of one that waits", ends[atOnce+1].done))
	requireRunning(atOnce, more-1)
	cancels[0](errGone)
	require.Equal(t, errGone, receive(t, "the end of one that runs", ends[0].done))
	requireRunning(atOnce, more-2)
	require.Nil(t, h.calls.all.Items[paxos.OpID(atOnce+1)].place, "the first that waited goes first")
	require.NotNil(t, h.calls.all.Items[paxos.OpID(atOnce+3)].place)
	b.Close(Proposer)
	for i, e := range ends {
		if i != 0 && i != atOnce+1 {
			require.Equal(t, status.ErrClosed, receive(t, "the end of the rest", e.done))
		}
	}
	requireRunning(0, 0)
	require.Empty(t, h.calls.all.Items)
}
