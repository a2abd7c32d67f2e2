//go:build !windows

package neterr

import "syscall"

var (
	// AddrInUse means that a port cannot be bound because it is taken.
	AddrInUse = Class{syscall.EADDRINUSE}
	// AddrUnavailable means that this machine lacks the address or its family.
	AddrUnavailable = Class{syscall.EADDRNOTAVAIL, syscall.EAFNOSUPPORT}
	// Refused means that nothing listens on the port.
	Refused = Class{syscall.ECONNREFUSED}
	// Reset means that the peer has reset the connection.
	Reset = Class{syscall.ECONNRESET}
	// BrokenPipe means that a write failed because the other end of the connection or pipe is
	// closed.
	BrokenPipe = Class{syscall.EPIPE}
	// TooManyFiles means that the process or the system has no free descriptor.
	TooManyFiles = Class{syscall.EMFILE, syscall.ENFILE}
)
