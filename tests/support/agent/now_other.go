//go:build !linux

package agent

import "time"

var started = time.Now()

// Now returns the nanoseconds since this process started. On this platform, no clock is known to be
// shared by all processes.
func Now() int64 { return int64(time.Since(started)) }
