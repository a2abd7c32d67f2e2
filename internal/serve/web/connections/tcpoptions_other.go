//go:build !linux

package connections

import (
	"net"
	"time"
)

// limitUnsent does nothing: only Linux counts socket buffers against the memory limit of a
// container.
func limitUnsent(net.Conn) {}

// limitUnacknowledged does nothing, so the system's retransmission timeout applies.
func limitUnacknowledged(*net.TCPConn, time.Duration) {}
