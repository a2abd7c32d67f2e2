package connections

import (
	"context"
	"net"
	"time"

	"golang.org/x/sys/unix"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
)

// handshakeTime is how long the TCP handshakes in flight get to complete.
const handshakeTime = 20 * time.Millisecond

// dropSYN is a socket filter for segments that have the flag SYN. It gets a segment from its TCP
// header on, whose byte 13 has the flags.
var dropSYN = []unix.SockFilter{
	{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, K: 13},
	{Code: unix.BPF_JMP | unix.BPF_JSET | unix.BPF_K, K: 0x02, Jf: 1},
	{Code: unix.BPF_RET | unix.BPF_K, K: 0},
	{Code: unix.BPF_RET | unix.BPF_K, K: ^uint32(0)},
}

// stopNewClients makes a listener ignore further clients, and waits until the server has accepted
// the others. Closing it would reset the connections in its queue, whose clients have sent their
// requests. An ignored client repeats its SYN, and is refused then.
func stopNewClients(ctx context.Context, l net.Listener) {
	socket, err := l.(*net.TCPListener).SyscallConn()
	if err != nil {
		return
	}
	_ = socket.Control(func(fd uintptr) { // it fails if the listener is closed
		filter := unix.SockFprog{Len: uint16(len(dropSYN)), Filter: &dropSYN[0]}
		if unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &filter) != nil {
			return
		}
		for delay := handshakeTime; sleep.For(ctx, delay) && hasBacklog(int(fd)); {
			delay = shutdownPollInterval
		}
	})
}

// hasBacklog reports whether a listening socket has connections that are not accepted yet.
func hasBacklog(fd int) bool {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	return err == nil && info.Unacked > 0 // for a listener, Linux reports the queue in that field
}
