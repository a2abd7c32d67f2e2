package driver

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/disk"
	"github.com/paxoskv/paxoskv/internal/disk/disktest"
	"github.com/paxoskv/paxoskv/internal/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/tests/expect"
	"github.com/paxoskv/paxoskv/tests/parts"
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

func (d *hangingDisk) Close() error {
	close(d.closed)
	return d.Store.Close()
}

// stalledStore returns an idle store that has detected a hung disk, and the function that repairs the disk.
func stalledStore(t *testing.T) (*Driver, *hangingDisk, func()) {
	parts.Long(t)
	t.Parallel()
	name := drivertest.NodeName(t)
	d := &hangingDisk{Store: new(disktest.Memory).Open(name, 1), resume: make(chan struct{}), closed: make(chan struct{})}
	repair := sync.OnceFunc(func() { close(d.resume) })
	s := drivertest.NewNet[*Driver](t).Start(name, withOptions(t, Options{Size: 1, Storage: d, Timing: brisk})).Store
	t.Cleanup(repair)
	require.Eventually(t, s.Quorum, expect.Timeout, time.Millisecond)
	d.hangs.Store(true)
	require.Eventually(t, func() bool { s.CheckDisk(t.Context()); return s.DiskStalled() }, expect.Timeout, 10*time.Millisecond)
	return s, d, repair
}

func TestIdleNodeReportsHungDiskAndRecovers(t *testing.T) {
	s, _, repair := stalledStore(t)
	r := s.Diagnostics()
	require.True(t, r.DiskStalled)
	require.GreaterOrEqual(t, r.DiskWait, int64(2000))
	resized := make(chan error, 1)
	s.Resize(context.Background(), 2, func(err error) { resized <- err })
	require.ErrorIs(t, expect.Receive(t, "the result of the resize", resized), status.ErrNoQuorum)

	changed := s.Changed()
	repair()
	expect.Receive(t, "the notification", changed)
	require.Eventually(t, func() bool { r := s.Diagnostics(); return !r.DiskStalled && r.DiskWait == 0 }, expect.Timeout, time.Millisecond)
}

func TestCloseReturnsWhileDiskHangs(t *testing.T) {
	s, d, repair := stalledStore(t)
	returned := make(chan struct{})
	go func() { s.Close(); close(returned) }()
	expect.Receive(t, "the return of Close", returned)
	repair()
	expect.Receive(t, "the late close of the disk", d.closed)
}
