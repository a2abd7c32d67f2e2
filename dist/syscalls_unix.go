//go:build unix && (!linux || race)

package dist

import "syscall"

// See syscalls_linux.go for what these are instead of.
var readSocket, writeSocket = syscall.Read, syscall.Write
