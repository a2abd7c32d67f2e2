//go:build !linux

package web

import "net"

// limitUnsent does nothing: only Linux counts socket buffers against the memory limit of a
// container.
func limitUnsent(net.Conn) {}
