package driver

import (
	"context"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/codec"
	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/tests/expect"
)

// occupy has somebody drive the node until release is called. What comes meanwhile gathers.
func occupy(s *Driver) (release func()) {
	drives, free := make(chan struct{}), make(chan struct{})
	go s.submit(input{do: func(*task) { close(drives); <-free }}, false)
	<-drives
	return func() { close(free) }
}

// stopClock ends the ticks of the node: nobody drives it but the test.
func stopClock(s *Driver) {
	s.await(func(*machine.Node, *paxos.Output) {
		s.driver.clock.timer.Stop()
		s.driver.clock.next = 0
	})
}

// A result and the end of the caller's context may gather together. What was chosen is not given up.
func TestResultAndCancellationTogether(t *testing.T) {
	h := alone(t)
	release := occupy(h)
	e := newEnding()
	putThen(h, t.Context(), proposal{Key: "k", Value: 1}, e.end)
	h.giveUp(paxos.OpID(h.calls.last.Load()), errGone)
	release()
	require.NoError(t, expect.Receive(t, "the end of the put", e.done))
}

// A panic in a step ends the store, and leaves nobody waiting who gathered behind it.
func TestRequestsBehindAPanic(t *testing.T) {
	h := alone(t)
	release := occupy(h)
	before, after := newEnding(), newEnding()
	putThen(h, t.Context(), proposal{Key: "before", Value: 1}, before.end)
	h.step(func(*machine.Node, *paxos.Output) { panic("planted") })
	putThen(h, t.Context(), proposal{Key: "after", Value: 1}, after.end)
	release()
	require.NoError(t, expect.Receive(t, "the end of the first", before.done))
	require.ErrorIs(t, expect.Receive(t, "the end of the last", after.done), status.ErrClosed)
	expect.Receive(t, "the end of the store", h.Ended())
	require.ErrorContains(t, h.Err(), "planted")
}

// After a panic the node may be in any state. The store ends all the same, and says what may yet come.
func TestPanicThatLeavesNothing(t *testing.T) {
	_, hs := newLossyNet(t, 3, 3)
	h := hs[0]
	release := occupy(h)
	e, resized := newEnding(), make(chan error, 1)
	putThen(h, t.Context(), proposal{Key: "k", Value: 1}, e.end)
	h.step(func(n *machine.Node, _ *paxos.Output) {
		h.resizes.add(&resizing{size: 5, end: func(err error) { resized <- err }})
		*n = machine.Node{}
		panic("planted")
	})
	release()
	require.ErrorIs(t, expect.Receive(t, "the end of the put", e.done), status.ErrIndeterminate)
	require.ErrorIs(t, expect.Receive(t, "the end of the resize", resized), status.ErrIndeterminate)
	expect.Receive(t, "the end of the store", h.Ended())
	require.ErrorContains(t, h.Err(), "planted")
}

// A callback that blocks after a step does not delay later inputs.
func TestCallbackThatWaits(t *testing.T) {
	h := alone(t)
	stopClock(h)
	release := occupy(h)
	waits, others := make(chan struct{}), make(chan struct{})
	h.submit(input{do: func(t *task) { t.ends = append(t.ends, func() { <-waits }) }}, false)
	h.step(func(*machine.Node, *paxos.Output) { // this comes while the first input is handled
		h.step(func(*machine.Node, *paxos.Output) { close(others) })
	})
	release()
	expect.Receive(t, "the next input", others)
	close(waits)
}

// While much has gathered, the readers of connections wait.
func TestReadersWaitForRoom(t *testing.T) {
	h, _, _ := fakeHost(t, 3)
	stopClock(h)
	from := paxos.NodeID{Name: "peer@host", Incarnation: 9}
	envs := make([]paxos.Envelope, 2*pieceMost)
	for i := range envs {
		envs[i] = query(i, from, h.Self())
	}
	frame, err := codec.AppendFrame(nil, from, h.Self(), envs)
	require.NoError(t, err)
	synctest.Test(t, func(t *testing.T) {
		release := occupy(h)
		read := 0
		go func() {
			for ; read < 100; read++ {
				h.receive(from.Name, frame, read%2 == 0)
			}
		}()
		synctest.Wait()
		require.Equal(t, gatherMost/len(envs), read)
		release()
		synctest.Wait()
		require.Equal(t, 100, read)
	})
	require.Zero(t, h.driver.messages)
}

// While there are many callers, those who are ready to run add their inputs first.
func TestCallersGoFirst(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	gathered := func(enough int) (all int) {
		for range 100 {
			s := &Driver{}
			s.driver.driven = true
			for range 10 {
				go s.submit(input{}, false)
			}
			var t task
			s.driver.take(&t, enough)
			all += len(t.inputs)
		}
		return all
	}
	require.Greater(t, gathered(shareLeast), 500) // not always all: the scheduler has its own order now and then
	require.Less(t, gathered(0), 100)
}

// Many callers do not all leave together: once half of them have gathered, the last of these drives.
func TestHalfOfTheCallersAreEnough(t *testing.T) {
	const callers = 64
	h := alone(t)
	stopClock(h)
	h.underWay.Add(callers * callBytes)
	h.driver.mu.Lock()
	h.driver.driven, h.driver.yields, h.driver.enough = true, &task{}, h.share() // and its turn never comes again
	h.driver.mu.Unlock()
	ended := 0
	for range callers / 2 {
		require.Zero(t, ended)
		h.start(context.Background(), &call{scope: openScope, request: paxos.Request{Kind: paxos.Get, Key: "k"}, end: func(paxos.Result, error) { ended++ }})
	}
	require.Equal(t, callers/2, ended)
}

// A program that computes something else does not hold up the node each time.
func TestBusyProgramDoesNotGoFirst(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var turns atomic.Int64
	var over atomic.Bool
	go func() {
		for ; !over.Load(); turns.Add(1) {
			for began := time.Now(); time.Since(began) < 5*othersMost; {
			}
			runtime.Gosched()
		}
	}()
	s := &Driver{}
	for range 100 {
		s.driver.take(&task{}, shareLeast)
	}
	over.Store(true)
	require.Less(t, turns.Load(), int64(50))
}

// Where the system ran another program once, callers go first again soon. A program that computes all the time costs little.
func TestHowOftenOthersGoFirst(t *testing.T) {
	const long = 5 * othersMost
	var d driver
	d.wentFirst(0, long)
	require.Equal(t, 2*long, d.alone)
	d.wentFirst(2*long, 2*long+othersMost)
	d.wentFirst(3*long, 4*long)
	require.Equal(t, 5*long, d.alone)

	cost := time.Duration(0)
	for at := time.Duration(0); at < 1000*long; at = d.alone {
		d.wentFirst(at, at+long)
		cost += long
	}
	require.Less(t, cost, 20*long)
}

// A flood of inputs leaves no room behind that nothing needs.
func TestQueueAfterAFlood(t *testing.T) {
	h := alone(t)
	for _, n := range []int{10 * containers.MaxRecycled, 10, 10, 10} {
		release := occupy(h)
		h.driver.mu.Lock()
		kept := cap(h.driver.queue)
		h.driver.mu.Unlock()
		require.LessOrEqual(t, kept, containers.MaxRecycled)
		for range n {
			h.step(func(*machine.Node, *paxos.Output) {})
		}
		release()
		h.await(func(*machine.Node, *paxos.Output) {})
	}
}

// Whoever has a process observed then goes by what the monitor was asked for, also if somebody else drives.
func TestObserveWaitsForTheMonitor(t *testing.T) {
	h := alone(t)
	stopClock(h)
	synctest.Test(t, func(t *testing.T) {
		release := occupy(h)
		asked := false
		go func() {
			h.Observe(paxos.Tie{})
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
