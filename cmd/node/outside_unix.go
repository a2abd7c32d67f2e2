//go:build unix

package main

import (
	"os"

	"golang.org/x/sys/unix"
)

// inBackground says whether a terminal would stop this program when it reads.
func inBackground(terminal *os.File) bool {
	front, err := unix.IoctlGetInt(int(terminal.Fd()), unix.TIOCGPGRP)
	return err == nil && front != unix.Getpgrp()
}

// awaitReaderExit waits until the reader of a pipe has gone, which a write would notice only at the next
// change. It returns false if the system does not tell.
func awaitReaderExit(pipe *os.File) bool {
	fds := []unix.PollFd{{Fd: int32(pipe.Fd())}}
	for {
		if _, err := unix.Poll(fds, -1); err != unix.EINTR {
			return fds[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
		}
	}
}
