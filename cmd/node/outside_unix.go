//go:build unix

package main

import (
	"os"

	"golang.org/x/sys/unix"
)

// inBackground reports whether this process is in a background process group of terminal, so that a
// read would stop it.
func inBackground(terminal *os.File) bool {
	front, err := unix.IoctlGetInt(int(terminal.Fd()), unix.TIOCGPGRP)
	return err == nil && front != unix.Getpgrp()
}

// awaitReaderExit blocks until the read end of pipe is closed, which a watch would otherwise notice
// only at its next write. It returns false if poll(2) cannot detect that.
func awaitReaderExit(pipe *os.File) bool {
	fds := []unix.PollFd{{Fd: int32(pipe.Fd())}}
	for {
		if _, err := unix.Poll(fds, -1); err != unix.EINTR {
			return fds[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
		}
	}
}
