//go:build unix

package main

import (
	"os"

	"golang.org/x/sys/unix"
)

// stderrWithoutSIGPIPE returns a duplicate of standard error. Go exits on a broken pipe only for
// descriptors 1 and 2 (see os/signal), so writes to the duplicate fail with EPIPE, and the
// disposition of the signal stays unchanged.
func stderrWithoutSIGPIPE() *os.File {
	fd, err := unix.FcntlInt(uintptr(unix.Stderr), unix.F_DUPFD_CLOEXEC, 3)
	if err != nil {
		return os.Stderr
	}
	return os.NewFile(uintptr(fd), os.Stderr.Name())
}
