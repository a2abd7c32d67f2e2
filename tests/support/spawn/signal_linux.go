package spawn

import (
	"errors"

	"golang.org/x/sys/unix"
)

// awaitStop waits until all threads of a child have stopped, or it has exited. It does not consume
// the event.
func awaitStop(pid int) error {
	for {
		if err := unix.Waitid(unix.P_PID, pid, nil, unix.WSTOPPED|unix.WEXITED|unix.WNOWAIT, nil); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}
