package connections

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// maxUnsentBytes is how much of a response the kernel queues beyond the client's receive window.
const maxUnsentBytes = 32 << 10

// limitUnsent keeps the kernel from buffering megabytes for each client that does not read. That
// memory counts against the limit of a container. A smaller send buffer would also reduce the
// throughput to distant clients.
func limitUnsent(c net.Conn) {
	setTCPOption(c.(*net.TCPConn), unix.TCP_NOTSENT_LOWAT, maxUnsentBytes)
}

// limitUnacknowledged makes the kernel close a connection whose data stays unacknowledged.
func limitUnacknowledged(c *net.TCPConn, timeout time.Duration) {
	setTCPOption(c, unix.TCP_USER_TIMEOUT, int(timeout.Milliseconds()))
}

func setTCPOption(c *net.TCPConn, option, value int) {
	raw, err := c.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) { // the connection works without the option
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, option, value)
	})
}
