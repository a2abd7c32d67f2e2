package driver

import (
	"context"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// holdCombiner occupies the combiner until release is called, so that inputs accumulate.
func holdCombiner(d *Driver) (release func()) {
	drives, free := make(chan struct{}), make(chan struct{})
	go d.submit(input{run: func(*batch) { close(drives); <-free }}, false)
	<-drives
	return func() { close(free) }
}

// stopTicks stops the tick timer, so that only the test submits inputs.
func stopTicks(d *Driver) {
	d.stepAndWait(func(*machine.Node, *paxos.Output) {
		d.combiner.ticks.timer.Stop()
		d.combiner.ticks.next = 0
	})
}

func TestResultWinsOverCancellationInSameBatch(t *testing.T) {
	d := singleNode(t)
	release := holdCombiner(d)
	e := newCallResult()
	putThen(d, t.Context(), proposal{Key: "k", Value: 1}, e.record)
	d.cancelCall(paxos.OpID(d.calls.last.Load()), errGone)
	release()
	require.NoError(t, expect.Receive(t, "the result of the put", e.done))
}

func TestPanicFailsCallsQueuedBehindIt(t *testing.T) {
	d := singleNode(t)
	release := holdCombiner(d)
	before, after := newCallResult(), newCallResult()
	putThen(d, t.Context(), proposal{Key: "before", Value: 1}, before.record)
	d.step(func(*machine.Node, *paxos.Output) { panic("planted") })
	putThen(d, t.Context(), proposal{Key: "after", Value: 1}, after.record)
	release()
	require.NoError(t, expect.Receive(t, "the end of the first", before.done))
	require.ErrorIs(t, expect.Receive(t, "the end of the last", after.done), status.ErrClosed)
	expect.Receive(t, "the driver to stop", d.Ended())
	require.ErrorContains(t, d.Err(), "planted")
}

func TestPanicWithCorruptStateMakesCallsIndeterminate(t *testing.T) {
	_, nodes := newCluster(t, 3, 3)
	d := nodes[0]
	release := holdCombiner(d)
	e, resized := newCallResult(), make(chan error, 1)
	putThen(d, t.Context(), proposal{Key: "k", Value: 1}, e.record)
	d.step(func(n *machine.Node, _ *paxos.Output) {
		d.resizes.add(&resizeCall{size: 5, complete: func(err error) { resized <- err }})
		*n = machine.Node{}
		panic("planted")
	})
	release()
	require.ErrorIs(t, expect.Receive(t, "the result of the put", e.done), status.ErrIndeterminate)
	require.ErrorIs(t, expect.Receive(t, "the result of the resize", resized), status.ErrIndeterminate)
	expect.Receive(t, "the driver to stop", d.Ended())
	require.ErrorContains(t, d.Err(), "planted")
}

func TestBlockedCallbackDoesNotDelayInputs(t *testing.T) {
	d := singleNode(t)
	stopTicks(d)
	release := holdCombiner(d)
	waits, others := make(chan struct{}), make(chan struct{})
	d.submit(input{run: func(b *batch) { b.callbacks = append(b.callbacks, func() { <-waits }) }}, false)
	d.step(func(*machine.Node, *paxos.Output) { // this comes while the first input is handled
		d.step(func(*machine.Node, *paxos.Output) { close(others) })
	})
	release()
	expect.Receive(t, "the next input", others)
	close(waits)
}

func TestReadersWaitWhileQueueIsFull(t *testing.T) {
	d, _, _ := newDriver(t, 3)
	stopTicks(d)
	from := paxos.NodeID{Name: "peer@host", Incarnation: 9}
	envs := make([]paxos.Envelope, 2*maxInputMessages)
	for i := range envs {
		envs[i] = query(i, from, d.Self())
	}
	frame, err := codec.AppendFrame(nil, from, d.Self(), envs)
	require.NoError(t, err)
	synctest.Test(t, func(t *testing.T) {
		release := holdCombiner(d)
		read := 0
		go func() {
			for ; read < 100; read++ {
				d.receive(from.Name, frame, read%2 == 0)
			}
		}()
		synctest.Wait()
		require.Equal(t, maxQueuedMessages/len(envs), read)
		release()
		synctest.Wait()
		require.Equal(t, 100, read)
	})
	require.Zero(t, d.combiner.messages)
}

func TestCombinerYieldsToRunnableCallers(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	gathered := func(enough int) (all int) {
		for range 100 {
			d := &Driver{}
			d.combiner.active = true
			for range 10 {
				go d.submit(input{}, false)
			}
			var t batch
			d.combiner.takeBatch(&t, enough)
			all += len(t.inputs)
		}
		return all
	}
	require.Greater(t, gathered(minBatchCalls), 500) // not always all: the scheduler has its own order now and then
	require.Less(t, gathered(0), 100)
}

func TestCallerTakesOverAtHalfOfRequestsInFlight(t *testing.T) {
	const callers = 64
	d := singleNode(t)
	stopTicks(d)
	d.inFlight.used.Add(callers * callBytes)
	d.combiner.mu.Lock()
	d.combiner.active, d.combiner.yielder, d.combiner.wantCalls = true, &batch{}, d.batchTarget() // and its turn never comes again
	d.combiner.mu.Unlock()
	ended := 0
	for range callers / 2 {
		require.Zero(t, ended)
		d.start(context.Background(), &call{scope: openScope, request: paxos.Request{Kind: paxos.Get, Key: "k"}, complete: func(paxos.Result, error) { ended++ }})
	}
	require.Equal(t, callers/2, ended)
}

func TestCombinerRarelyYieldsToCPUBoundGoroutine(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var turns atomic.Int64
	var over atomic.Bool
	go func() {
		for ; !over.Load(); turns.Add(1) {
			for began := time.Now(); time.Since(began) < 5*maxYieldTime; {
			}
			runtime.Gosched()
		}
	}()
	d := &Driver{}
	for range 100 {
		d.combiner.takeBatch(&batch{}, minBatchCalls)
	}
	over.Store(true)
	require.Less(t, turns.Load(), int64(50))
}

// Yielding resumes soon after a single slow yield, and persistently slow yields cost little time.
func TestSlowYieldsBackOffExponentially(t *testing.T) {
	const long = 5 * maxYieldTime
	var c combiner
	c.recordYield(0, long)
	require.Equal(t, 2*long, c.noYieldUntil)
	c.recordYield(2*long, 2*long+maxYieldTime)
	c.recordYield(3*long, 4*long)
	require.Equal(t, 5*long, c.noYieldUntil)

	cost := time.Duration(0)
	for at := time.Duration(0); at < 1000*long; at = c.noYieldUntil {
		c.recordYield(at, at+long)
		cost += long
	}
	require.Less(t, cost, 20*long)
}

func TestQueueShrinksAfterFlood(t *testing.T) {
	d := singleNode(t)
	for _, n := range []int{10 * containers.MaxRecycled, 10, 10, 10} {
		release := holdCombiner(d)
		d.combiner.mu.Lock()
		kept := cap(d.combiner.queue)
		d.combiner.mu.Unlock()
		require.LessOrEqual(t, kept, containers.MaxRecycled)
		for range n {
			d.step(func(*machine.Node, *paxos.Output) {})
		}
		release()
		d.stepAndWait(func(*machine.Node, *paxos.Output) {})
	}
}

// The caller relies on the monitor having the request, even if another goroutine runs the step.
func TestObserveReturnsAfterItsStep(t *testing.T) {
	d := singleNode(t)
	stopTicks(d)
	synctest.Test(t, func(t *testing.T) {
		release := holdCombiner(d)
		asked := false
		go func() {
			d.Observe(paxos.Tie{})
			asked = true
		}()
		synctest.Wait()
		early := asked
		release()
		synctest.Wait()
		require.False(t, early)
		require.True(t, asked)
	})
}
