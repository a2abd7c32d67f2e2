//go:build unix && !linux

package local

import "syscall"

// attributes puts a node in its own process group, so that Ctrl-C in the launcher's terminal does
// not reach it. When the launcher exits, the group is orphaned and the kernel continues a paused
// node.
func attributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// awaitStop returns at once: on this platform it cannot wait without consuming the event.
func awaitStop(int) error { return nil }

// Attached returns the attributes for a child that stays in this process group.
func Attached() *syscall.SysProcAttr { return nil }
