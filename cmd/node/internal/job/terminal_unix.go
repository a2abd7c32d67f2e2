//go:build unix

package job

import (
	"golang.org/x/sys/unix"
)

// terminal is a descriptor of the controlling terminal, or -1 if there is none.
type terminal int

// openTerminal opens the controlling terminal. The descriptor stays open until the process exits.
func openTerminal() terminal {
	fd, err := unix.Open("/dev/tty", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return -1
	}
	return terminal(fd)
}

func (t terminal) present() bool { return t >= 0 }

// foreground returns the foreground process group of the terminal, or 0.
func (t terminal) foreground() int {
	group, err := unix.IoctlGetInt(int(t), unix.TIOCGPGRP)
	if err != nil {
		return 0
	}
	return group
}

// pass makes to the foreground process group if from is the current one, and reports whether it
// did. A caller in the background must ignore SIGTTOU.
func (t terminal) pass(from, to int) bool {
	return from != 0 && t.foreground() == from && unix.IoctlSetPointerInt(int(t), unix.TIOCSPGRP, to) == nil
}

// hasJobControl reports whether a shell can resume a process group of this session. The group of
// the session leader has no parent shell, as with "ssh -t HOST COMMAND" or in a service.
func hasJobControl(group int) bool {
	session, err := unix.Getsid(0)
	return err == nil && session != group
}
