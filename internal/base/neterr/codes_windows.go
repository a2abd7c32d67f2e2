package neterr

import "golang.org/x/sys/windows"

// Overlapped operations can report a Win32 code instead of the Winsock code, so some classes have
// both.
var (
	// AddrInUse means that a port cannot be bound because it is taken. Windows has no privileged
	// ports: it returns WSAEACCES for a port that is bound exclusively or reserved, for example by
	// Hyper-V.
	AddrInUse = Class{windows.WSAEADDRINUSE, windows.WSAEACCES}
	// AddrUnavailable means that this machine lacks the address or its family.
	AddrUnavailable = Class{windows.WSAEADDRNOTAVAIL, windows.WSAEAFNOSUPPORT}
	// Refused means that nothing listens on the port.
	Refused = Class{windows.WSAECONNREFUSED, windows.ERROR_CONNECTION_REFUSED}
	// Reset means that the peer has reset the connection.
	Reset = Class{windows.WSAECONNRESET, windows.WSAECONNABORTED, windows.ERROR_NETNAME_DELETED}
	// BrokenPipe means that a write failed because the other end of the connection or pipe is
	// closed.
	BrokenPipe = Class{windows.WSAESHUTDOWN, windows.ERROR_BROKEN_PIPE, windows.ERROR_NO_DATA}
	// TooManyFiles means that the process or the system has no free descriptor.
	TooManyFiles = Class{windows.WSAEMFILE, windows.ERROR_TOO_MANY_OPEN_FILES}
)
