//go:build !unix

package dist

import (
	"net"
	"sync/atomic"
)

// reader returns conn.Read.
func reader(conn net.Conn) func([]byte) (int, error) { return conn.Read }

// tryWriter returns nil: this platform has no non-blocking write, so the writer goroutine sends
// everything.
func tryWriter(net.Conn, *atomic.Uint64) func([]byte) int { return nil }

// unackedBytes returns 0: the count is unavailable on this platform.
func unackedBytes(net.Conn) int { return 0 }
