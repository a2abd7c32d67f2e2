package driver

import (
	"context"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/node/disk/disktest"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestDriverFailsUnlessClusterServiceRestarts(t *testing.T) {
	timing := paxos.DefaultTiming
	timing.Replace = 50
	d, _, first := newDriverWith(t, Options{Size: 1, Timing: timing})
	d.Detach(first)
	second := &drivertest.Process{On: first.On, Out: make(chan drivertest.Sent)}
	require.NoError(t, d.Attach(second, Options{Size: 1}, nil))
	over := make(chan struct{})
	time.AfterFunc(2*time.Duration(timing.Replace)*time.Millisecond, func() { close(over) })
	expect.Receive(t, "the end of the time of the first", over)
	require.NoError(t, d.Err())

	d.Detach(second)
	expect.Receive(t, "the driver to stop", d.Ended())
	require.ErrorIs(t, d.Err(), status.ErrClosed)
	require.ErrorContains(t, d.Err(), "was not restarted")
}

func TestSentPutIsIndeterminateWhenDriverFails(t *testing.T) {
	c := newDiskCluster(t)
	var ps []*netNode
	for range 3 {
		ps = append(ps, c.add(3))
	}
	c.Settled(3)
	d := ps[0].Store
	for _, p := range ps[1:] {
		c.SetMute(ps[0].Store, p.Store, true)
	}
	e := newCallResult()
	putThen(ps[0].Store, context.Background(), proposal{Key: "k", Value: 1}, e.record)
	expect.Eventually(t, "the put to be sent", func() bool {
		d.mu.Lock()
		defer d.mu.Unlock()
		for id := range d.calls.all.Items {
			return d.core.Sent(id)
		}
		return false
	})
	d.Fail(errGone)
	err := expect.Receive(t, "the result of the put", e.done)
	require.ErrorIs(t, err, status.ErrIndeterminate)
	require.ErrorIs(t, err, errGone)
}

// Otherwise the next start could not open the data directory.
func TestAttachAfterCloseClosesStorage(t *testing.T) {
	p := &drivertest.Process{On: drivertest.NodeName(t), Out: make(chan drivertest.Sent)}
	d := unattached(&drivertest.Node{Called: p.On})
	d.Close()
	closed := &closedDisk{Store: new(disktest.Memory).Open(p.On, 1)}
	require.NoError(t, d.Attach(p, Options{Storage: closed}, nil))
	require.EqualValues(t, 1, closed.times.Load())
}

// closedDisk counts how often it was closed.
type closedDisk struct {
	disk.Store
	times atomic.Int32
}

func (d *closedDisk) Close() error {
	d.times.Add(1)
	return d.Store.Close()
}

// A node loses its connections while it stops, which starts an unbounded sweep.
func TestSweepReturnsAfterDriverStops(t *testing.T) {
	d, _, _ := newDriver(t, 3)
	d.Close()
	swept := make(chan struct{})
	go func() {
		defer close(swept)
		d.sweep(math.MaxInt) // as Network does
	}()
	expect.Receive(t, "the end of the sweep", swept)
}
