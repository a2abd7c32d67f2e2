package driver

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/node/disk/disktest"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// hangingDisk is a disk whose probes block while hangs is set, until resume is closed.
type hangingDisk struct {
	disk.Store
	hangs          atomic.Bool
	resume, closed chan struct{}
}

func (d *hangingDisk) Probe() error {
	if d.hangs.Load() {
		<-d.resume
	}
	return nil
}

func (d *hangingDisk) CheckPaths() error { return nil }

func (d *hangingDisk) Close() error {
	close(d.closed)
	return d.Store.Close()
}

// stalledStore returns an idle store that has detected a hung disk, and the function that repairs
// the disk.
func stalledStore(t *testing.T) (*Driver, *hangingDisk, func()) {
	parts.Long(t)
	t.Parallel()
	name := drivertest.NodeName(t)
	hung := &hangingDisk{Store: new(disktest.Memory).Open(name, 1), resume: make(chan struct{}), closed: make(chan struct{})}
	repair := sync.OnceFunc(func() { close(hung.resume) })
	d := drivertest.NewNet[*Driver](t).Start(name, withOptions(t, Options{Size: 1, Storage: hung, Timing: fastTiming})).Store
	t.Cleanup(repair)
	expect.Eventually(t, "a quorum", d.Quorum)
	hung.hangs.Store(true)
	expect.Eventually(t, "a stalled disk", func() bool { d.CheckDisk(t.Context()); return d.DiskStalled() })
	return d, hung, repair
}

func TestIdleNodeReportsHungDiskAndRecovers(t *testing.T) {
	d, _, repair := stalledStore(t)
	r := d.Diagnostics()
	require.True(t, r.DiskStalled)
	require.GreaterOrEqual(t, r.DiskWait, int64(2000))
	resized := make(chan error, 1)
	d.Resize(context.Background(), 2, func(err error) { resized <- err })
	require.ErrorIs(t, expect.Receive(t, "the result of the resize", resized), status.ErrNoQuorum)

	changed := d.Changed()
	repair()
	expect.Receive(t, "the notification", changed)
	expect.Eventually(t, "the disk to recover", func() bool { r := d.Diagnostics(); return !r.DiskStalled && r.DiskWait == 0 })
}

func TestCloseReturnsWhileDiskHangs(t *testing.T) {
	d, hung, repair := stalledStore(t)
	returned := make(chan struct{})
	go func() { d.Close(); close(returned) }()
	expect.Receive(t, "the return of Close", returned)
	repair()
	expect.Receive(t, "the late close of the disk", hung.closed)
}
