package cluster

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// MountVolume mounts a small file system that only the returned thread and its children see.
func MountVolume(t *testing.T, dir string, megabytes int) spawn.Starter {
	thread := make(spawn.Starter)
	t.Cleanup(func() { close(thread) })
	go func() {
		runtime.LockOSThread() // the thread ends with the goroutine, and the mount with the thread
		for f := range thread {
			f()
		}
	}()
	require.NoError(t, thread.Do(func() error { return unix.Unshare(unix.CLONE_NEWNS) }))
	require.NoError(t, thread.Do(func() error { return unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "") }))
	require.NoError(t, thread.Do(func() error { return unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%dm", megabytes)) }))
	return thread
}
