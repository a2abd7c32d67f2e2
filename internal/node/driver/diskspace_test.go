package driver

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/node/disk/disktest"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// exhaustedDisk is a disk whose writes wait until hasSpace is set.
type exhaustedDisk struct {
	disk.Store
	await                           disk.SpaceWaiter
	hasSpace, isReclaimed, isClosed atomic.Bool
}

func (d *exhaustedDisk) SetSpaceWaiter(w disk.SpaceWaiter) { d.await = w }
func (d *exhaustedDisk) NeedsReclaim() bool                { return !d.isReclaimed.Load() }

func (d *exhaustedDisk) Reclaim() (bool, error) {
	d.isReclaimed.Store(true)
	return false, nil
}

func (d *exhaustedDisk) Append(ws []paxos.Write) error {
	attempt := func() error {
		if !d.hasSpace.Load() {
			return disk.ErrNoSpace
		}
		return d.Store.Append(ws)
	}
	if err := attempt(); err != nil {
		return d.await(err, attempt)
	}
	return nil
}

func (d *exhaustedDisk) Close() error {
	d.isClosed.Store(true)
	return d.Store.Close()
}

// exhaustedStore returns a store whose first write waits for space.
func exhaustedStore(t *testing.T) (*Driver, *exhaustedDisk) {
	t.Parallel()
	name := drivertest.NodeName(t)
	full := &exhaustedDisk{Store: new(disktest.Memory).Open(name, 1)}
	d := drivertest.NewNet[*Driver](t).Start(name, withOptions(t, Options{Size: 1, Storage: full, Timing: fastTiming})).Store
	expect.Eventually(t, "the lack of space", func() bool { return d.Diagnostics().DiskNoSpace != "" })
	require.True(t, d.DiskStalled())
	return d, full
}

func TestNodeWaitsForSpaceAndResumes(t *testing.T) {
	parts.Long(t)
	d, full := exhaustedStore(t)
	full.hasSpace.Store(true)
	expect.Eventually(t, "a working disk", func() bool { return d.Quorum() && !d.DiskStalled() })
	require.Empty(t, d.Diagnostics().DiskNoSpace)
	expect.Eventually(t, "a reclaim", full.isReclaimed.Load)
	require.NoError(t, d.Err())
}

func TestCloseEndsWaitForSpace(t *testing.T) {
	d, full := exhaustedStore(t)
	d.Close()
	expect.Eventually(t, "a closed disk", full.isClosed.Load)
}

// dirtyDisk needs a number of reclaims, and reports that only once.
type dirtyDisk struct {
	disk.Store
	steps      atomic.Int64
	isReported atomic.Bool
	failure    error
}

func (*dirtyDisk) SetSpaceWaiter(disk.SpaceWaiter) {}
func (d *dirtyDisk) NeedsReclaim() bool            { return !d.isReported.Swap(true) }

func (d *dirtyDisk) Reclaim() (bool, error) {
	if d.steps.Add(-1) > 0 {
		return true, nil
	}
	return false, d.failure
}

func startOnDirtyDisk(t *testing.T, steps int64, failure error) (*Driver, *dirtyDisk) {
	t.Parallel()
	name := drivertest.NodeName(t)
	dirty := &dirtyDisk{Store: new(disktest.Memory).Open(name, 1), failure: failure}
	dirty.steps.Store(steps)
	return drivertest.NewNet[*Driver](t).Start(name, withOptions(t, Options{Size: 1, Storage: dirty, Timing: fastTiming})).Store, dirty
}

func TestReclaimIsRepeatedBetweenWritesUntilItIsDone(t *testing.T) {
	const endless = 1 << 50
	d, dirty := startOnDirtyDisk(t, endless, nil)
	expect.Eventually(t, "many steps of an idle node", func() bool { return dirty.steps.Load() < endless-100 })
	_, err := put(d, proposal{Key: 1, Value: 1})
	require.NoError(t, err)

	dirty.steps.Store(10)
	expect.Eventually(t, "the last step", func() bool { return dirty.steps.Load() <= 0 })
	_, err = put(d, proposal{Key: 2, Value: 1})
	require.NoError(t, err)
	require.Zero(t, dirty.steps.Load())
}

func TestFailedReclaimStopsDriver(t *testing.T) {
	d, _ := startOnDirtyDisk(t, 3, disk.ErrDamaged)
	expect.Receive(t, "the failure", d.Ended())
	require.ErrorIs(t, d.Err(), disk.ErrDamaged)
}
