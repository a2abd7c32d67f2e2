//go:build unix

package dist

import (
	"io"
	"net"
	"os"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"
)

// socketOf returns the socket of a plain TCP connection; nil for others.
func socketOf(conn net.Conn) syscall.RawConn {
	if tcp, ok := conn.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			return raw
		}
	}
	return nil
}

// reader returns the Read of a connection, by way of readSocket where it can. It is for one goroutine.
func reader(conn net.Conn) func([]byte) (int, error) {
	raw := socketOf(conn)
	if raw == nil {
		return conn.Read
	}
	var into []byte
	var n int
	var failed error
	read := func(fd uintptr) bool {
		for failed = syscall.EINTR; failed == syscall.EINTR; {
			n, failed = readSocket(int(fd), into)
		}
		return failed != syscall.EAGAIN
	}
	return func(b []byte) (int, error) {
		into = b
		err := raw.Read(read)
		into = nil
		switch {
		case err != nil:
			return 0, err
		case failed != nil:
			return 0, &net.OpError{Op: "read", Net: "tcp", Source: conn.LocalAddr(), Addr: conn.RemoteAddr(), Err: os.NewSyscallError("read", failed)}
		case n == 0 && len(b) > 0:
			return 0, io.EOF
		}
		return n, nil
	}
}

// tryWriter returns a function that writes as much as a TCP socket takes at once,
// and never waits; nil for other connections. Go's sockets are non-blocking, so the
// plain system call is enough. The writer sends the rest, and meets any error itself.
//
// The queue makes sure that only one goroutine writes at a time. The raw connection
// would otherwise wait for the other.
func tryWriter(conn net.Conn, written *atomic.Uint64) func([]byte) int {
	raw := socketOf(conn)
	if raw == nil {
		return nil
	}
	var frame []byte
	var n int
	write := func(fd uintptr) bool {
		n, _ = writeSocket(int(fd), frame)
		return true
	}
	return func(b []byte) int {
		frame, n = b, 0
		if raw.Write(write) != nil || n < 0 {
			n = 0
		}
		frame = nil
		written.Add(uint64(n))
		return n
	}
}

// untaken is how many bytes that were written to a connection the other host has not confirmed; 0
// where the system does not tell.
func untaken(conn net.Conn) (n int) {
	if raw := socketOf(beneath(conn)); raw != nil {
		raw.Control(func(fd uintptr) { n, _ = unix.IoctlGetInt(int(fd), unix.TIOCOUTQ) })
	}
	return n
}
