//go:build unix && (!linux || race)

package dist

import "syscall"

// Ordinary system calls, for builds without the fast path of syscalls_linux.go.
var readSocket, writeSocket = syscall.Read, syscall.Write
