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

// socketOf returns the raw socket of a plain TCP connection, or nil for any other connection.
func socketOf(conn net.Conn) syscall.RawConn {
	if tcp, ok := conn.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			return raw
		}
	}
	return nil
}

// reader returns a Read function for conn that uses readSocket on plain TCP. The function is not
// safe for concurrent use.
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

// tryWriter returns a function that writes as much as a TCP socket accepts without blocking, or nil
// if conn is not plain TCP. Go's sockets are non-blocking, so one system call suffices. Errors are
// ignored: the writer goroutine sends the remainder and gets the same error.
//
// The queue ensures that only one goroutine writes at a time; otherwise RawConn.Write would block.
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

// unackedBytes returns the number of bytes in the socket's send buffer that the remote host has not
// acknowledged, or 0 if the platform does not report it.
func unackedBytes(conn net.Conn) (n int) {
	if raw := socketOf(underlying(conn)); raw != nil {
		raw.Control(func(fd uintptr) { n, _ = unix.IoctlGetInt(int(fd), unix.TIOCOUTQ) })
	}
	return n
}
