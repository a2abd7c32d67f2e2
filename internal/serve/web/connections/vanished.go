package connections

import (
	"crypto/tls"
	"net"
	"time"
)

// keepAliveProbes is how many TCP keepalive probes fill the second half of stallTimeout. The loss
// of a single one must not close the connection.
const keepAliveProbes = 5

// DetectVanishedClient makes the kernel close a TCP connection whose client has not responded for
// stallTimeout, which cancels its requests. A write deadline misses such a client, because the
// heartbeats of a watch fit the send buffer. Keepalive alone does too, because it pauses while data
// is in flight.
func DetectVanishedClient(c net.Conn, stallTimeout time.Duration) {
	if encrypted, ok := c.(*tls.Conn); ok {
		c = encrypted.NetConn()
	}
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return
	}
	idle := stallTimeout / 2
	keepAlive := net.KeepAliveConfig{Enable: true, Idle: idle, Interval: idle / keepAliveProbes, Count: keepAliveProbes}
	_ = tcp.SetKeepAliveConfig(keepAlive) // the connection works without it
	limitUnacknowledged(tcp, stallTimeout)
}
