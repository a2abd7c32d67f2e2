//go:build unix

package job

import (
	"golang.org/x/sys/unix"
)

// terminal is a descriptor of the controlling terminal, or -1 if there is none.
type terminal int

// openTerminal opens the controlling terminal until the process exits.
func openTerminal() terminal {
	fd, err := unix.Open("/dev/tty", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return -1
	}
	return terminal(fd)
}

func (t terminal) present() bool { return t >= 0 }

// foreground returns the process group that may read the terminal, or 0.
func (t terminal) foreground() int {
	group, err := unix.IoctlGetInt(int(t), unix.TIOCGPGRP)
	if err != nil {
		return 0
	}
	return group
}

// pass gives the terminal to a process group if the group from has it, and reports whether it did. A caller in the
// background must ignore SIGTTOU.
func (t terminal) pass(from, to int) bool {
	return from != 0 && t.foreground() == from && unix.IoctlSetPointerInt(int(t), unix.TIOCSPGRP, to) == nil
}

// hasJobControl reports whether a shell can resume a process group of this session. No shell is above the group of
// the session leader, as with "ssh -t HOST COMMAND" or in a service.
func hasJobControl(group int) bool {
	session, err := unix.Getsid(0)
	return err == nil && session != group
}
