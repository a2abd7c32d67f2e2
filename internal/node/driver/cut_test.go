package driver

import (
	"context"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// afterNextBatch makes f a callback of the next batch.
func afterNextBatch(d *Driver, f func()) {
	d.submit(input{run: func(b *batch) { b.callbacks = append(b.callbacks, f) }}, true)
}

// The combining goroutine runs the callbacks of other goroutines, which may call the function that
// it is in.
func TestNextCutIsReentrantFromCallback(t *testing.T) {
	t.Parallel()
	d := singleNode(t)
	stopTicks(d)
	done := make(chan struct{}, 3)
	callback := func() { // it may run in another goroutine, after Leave has returned
		d.NextCut().Leave()
		done <- struct{}{}
	}
	go func() {
		afterNextBatch(d, callback)
		c := d.NextCut()
		afterNextBatch(d, callback)
		c.Leave()
		done <- struct{}{}
	}()
	for range cap(done) {
		expect.Receive(t, "the caller and both callbacks", done)
	}
	require.ErrorIs(t, d.cut.current.Err(), context.Canceled)
}

func TestResizeIsReentrantFromCallback(t *testing.T) {
	t.Parallel()
	d := singleNode(t)
	stopTicks(d)
	ends := make(chan error, 2)
	end := func(err error) { ends <- err }
	afterNextBatch(d, func() { d.Resize(context.Background(), 1, end) })
	go d.Resize(context.Background(), 1, end)
	for range cap(ends) {
		require.NoError(t, expect.Receive(t, "the end of a resize", ends))
	}
}

// A Cut must reach the state machine before any later input, or it could miss a partition.
func TestConcurrentCutsBothSeePartition(t *testing.T) {
	t.Parallel()
	_, nodes := newCluster(t, 3, 3)
	d := nodes[0]
	release := sync.OnceFunc(holdCombiner(d))
	defer release() // also if the test fails
	cuts := make(chan *Cut, 2)
	for range cap(cuts) {
		go func() { cuts <- d.NextCut() }()
	}
	one, other := expect.Receive(t, "a cut", cuts), expect.Receive(t, "a cut", cuts)
	for _, peer := range nodes[1:] {
		d.step(func(n *machine.Node, out *paxos.Output) { n.PeerDown(now(), peer.name, out) })
	}
	release()
	for _, c := range []*Cut{one, other} {
		expect.Receive(t, "the cut", c.Over())
		require.ErrorIs(t, c.Err(), status.ErrNoQuorum)
		c.Leave()
	}
}
