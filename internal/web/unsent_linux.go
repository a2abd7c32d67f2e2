package web

import (
	"net"

	"golang.org/x/sys/unix"
)

// maxUnsentBytes is how much of a response the kernel queues beyond the client's receive window.
const maxUnsentBytes = 32 << 10

// limitUnsent keeps the kernel from buffering megabytes for each client that does not read. That
// memory counts against the limit of a container. A smaller send buffer would also reduce the
// throughput to distant clients.
func limitUnsent(c net.Conn) {
	raw, err := c.(*net.TCPConn).SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) { // the connection works without the option
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsentBytes)
	})
}
