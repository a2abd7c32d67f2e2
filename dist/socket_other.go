//go:build !unix

package dist

import (
	"net"
	"sync/atomic"
)

// reader returns the Read of a connection.
func reader(conn net.Conn) func([]byte) (int, error) { return conn.Read }

// tryWriter returns nil: this system has no way to write without waiting, so the writer
// does it all.
func tryWriter(net.Conn, *atomic.Uint64) func([]byte) int { return nil }

// untaken is not known on this system.
func untaken(net.Conn) int { return 0 }
