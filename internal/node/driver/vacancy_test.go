package driver

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/node/disk/disktest"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func serveCapabilities(capabilities etf.List) func(string, etf.Term, func(etf.Term)) {
	return func(_ string, request etf.Term, send func(etf.Term)) {
		if request == etf.Atom("capabilities") {
			send(etf.Tuple{etf.Atom("ok"), capabilities})
		}
	}
}

// The member stays connected while its writes wait for space.
func TestMemberWithExhaustedDiskDelaysNoCollection(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	const room, keyBytes = 16 << 20, 32 << 10
	var disks []*exhaustedDisk
	_, nodes := drivertest.NewCluster(t, 3, 3, func(p *netNode) *Driver {
		memory := new(disktest.Memory)
		memory.SetSpace(disk.Space{Room: room, Volume: room})
		storage := &exhaustedDisk{Store: memory.Open(p.Node.Called, 1)}
		storage.hasSpace.Store(true)
		disks = append(disks, storage)
		d := New(&drivertest.CallingNode{Node: &p.Node, Serve: serveCapabilities(Capabilities())}, p.Node.Called, noBuckets{})
		require.NoError(t, d.Attach(p, Options{Size: 3, Storage: storage, Timing: fastTiming}, nil))
		return d
	})
	healthy, stalled := nodes[0], nodes[2]
	vacated := func() (names []string) {
		healthy.View(func(v machine.View) { names = paxos.Names(v.Config().Vacated()) })
		return names
	}
	hasRecords := func(d *Driver) (has bool) {
		d.View(func(v machine.View) { has = v.Footprint() > 0 })
		return has
	}

	disks[2].hasSpace.Store(false)
	ctx, cancel := context.WithTimeout(context.Background(), expect.Timeout)
	defer cancel()
	for i := range room / 8 / keyBytes {
		key := fmt.Sprint(i, strings.Repeat("k", keyBytes))
		e, err := put(healthy, proposal{Key: key, Value: 1, Ties: paxos.MutableTies})
		require.NoError(t, err)
		_, err = healthy.Begin(ctx, openScope, &paxos.Request{Kind: paxos.Delete, Key: keyOf(key), Rev: e.Rev}, Retry).Wait(ctx)
		require.NoError(t, err)
	}
	expect.Eventually(t, "the collection of all tombstones", func() bool { return !hasRecords(healthy) && !hasRecords(nodes[1]) })
	require.Equal(t, []string{stalled.name}, vacated())

	disks[2].hasSpace.Store(true)
	expect.Eventually(t, "the return to the seat", func() bool { return len(vacated()) == 0 })
	expect.Eventually(t, "the end of the deleted keys", func() bool { return !hasRecords(stalled) })
}

// putBesideTombstone returns a member of a cluster of two, and the error of its put with a
// deadline. A tombstone has filled its disk, and is not collected. Both members announce the given
// capabilities.
func putBesideTombstone(t *testing.T, capabilities etf.List) (*Driver, error) {
	const room = 1 << 20
	timing := fastTiming
	timing.Delays = paxos.DefaultTiming.Delays
	timing.Delays.Collect = time.Hour.Milliseconds()
	disks := make(map[*Driver]*disktest.Memory)
	_, nodes := drivertest.NewCluster(t, 2, 2, func(p *netNode) *Driver {
		d := New(&drivertest.CallingNode{Node: &p.Node, Serve: serveCapabilities(capabilities)}, p.Node.Called, noBuckets{})
		disks[d] = new(disktest.Memory)
		require.NoError(t, d.Attach(p, Options{Size: 2, Storage: disks[d].Open(p.Node.Called, 1), Timing: timing}, nil))
		return d
	})
	d, key := nodes[0], strings.Repeat("k", room/4)
	run := func(r paxos.Request, timeout time.Duration) error {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		_, err := d.Begin(ctx, openScope, &r, Retry).Wait(ctx)
		return err
	}
	e, err := put(d, proposal{Key: key, Value: 1, Ties: paxos.MutableTies})
	require.NoError(t, err)
	require.NoError(t, run(paxos.Request{Kind: paxos.Delete, Key: keyOf(key), Rev: e.Rev}, expect.Timeout))
	disks[d].SetSpace(disk.Space{Used: room, Volume: room})
	expect.Eventually(t, "the lack of room", d.IsShortOfRoom)

	began := time.Now()
	err = run(paxos.Request{Kind: paxos.Put, Key: keyOf("new"), Value: "v"}, time.Second)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.GreaterOrEqual(t, time.Since(began), time.Second, "it has not waited")
	return d, err
}

func TestWriteThatWaitsForACollectionUntilItsDeadlineTimesOut(t *testing.T) {
	t.Parallel()
	d, err := putBesideTombstone(t, Capabilities())
	require.NotErrorIs(t, err, status.ErrFull)
	require.ErrorContains(t, err, "the room of deleted keys")
	require.EqualValues(t, 1, d.Stats.Timeout.Load())
	require.Zero(t, d.Capacity().Refusals)
}

func TestWriteThatWaitsForUncertainRoomUntilItsDeadlineIsRefused(t *testing.T) {
	t.Parallel()
	isVacate := func(c etf.Term) bool { return c == etf.Atom(paxos.CapVacate) }
	d, err := putBesideTombstone(t, slices.DeleteFunc(Capabilities(), isVacate))
	require.ErrorIs(t, err, status.ErrFull)
	require.Zero(t, d.Stats.Timeout.Load())
}
