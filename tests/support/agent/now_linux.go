package agent

import "golang.org/x/sys/unix"

// Now returns the host's monotonic time in nanoseconds. All processes share this clock, so it
// orders their events.
func Now() int64 {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &t); err != nil {
		panic(err)
	}
	return t.Nano()
}
