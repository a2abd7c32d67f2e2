package hooks

import "github.com/paxoskv/paxoskv/tests/support/overlay"

const linuxCalls = goRoot + "src/syscall/syscall_linux.go"

// powerEdits pass the system calls that change or sync a file to package unsynced. They are in
// package syscall, so a power cut also tests package vfs. Calls on descriptors are recognized by
// their numbers, because golang.org/x/sys has its own wrappers, which an overlay cannot replace.
var powerEdits = []overlay.Edit{
	{goRoot + "src/syscall/syscall_unix.go", "	n, err = pwrite(fd, p, offset)\n", `
	err = Intercept(Call{Name: "write", FD: fd, Offset: offset, Length: int64(len(p))}, func() (err error) {
		n, err = pwrite(fd, p, offset)
		return err
	})
`},
	{linuxCalls, "	return openat(_AT_FDCWD, path, mode|O_LARGEFILE, perm)\n", "	return interceptOpen(path, mode|O_LARGEFILE, perm)\n"},
	{linuxCalls, "	return Renameat(_AT_FDCWD, oldpath, _AT_FDCWD, newpath)\n", `
	return Intercept(Call{Name: "rename", Path: oldpath, NewPath: newpath}, func() error {
		return Renameat(_AT_FDCWD, oldpath, _AT_FDCWD, newpath)
	})
`},
	{linuxCalls, "	return unlinkat(_AT_FDCWD, path, 0)\n", `
	return Intercept(Call{Name: "unlink", Path: path}, func() error { return unlinkat(_AT_FDCWD, path, 0) })
`},
	{linuxCalls, syscall3, syscall3 + `
	if trap == SYS_FSYNC || trap == SYS_FDATASYNC || trap == SYS_FTRUNCATE {
		return 0, 0, interceptTrap(trap, a1, a2, 0, 0)
	}
`},
	{linuxCalls, syscall6, syscall6 + `
	if trap == SYS_FALLOCATE {
		return 0, 0, interceptTrap(trap, a1, a2, a3, a4)
	}
`},
	{goRoot + "src/syscall/chaosdisk.go", "", `package syscall

type Call struct {
	Name           string
	FD, Flags      int
	Path, NewPath  string
	Offset, Length int64
}

var Intercept = func(_ Call, call func() error) error { return call() }

func interceptOpen(path string, flags int, perm uint32) (fd int, err error) {
	if flags&(O_CREAT|O_TRUNC) == 0 {
		return openat(_AT_FDCWD, path, flags, perm)
	}
	err = Intercept(Call{Name: "open", Path: path, Flags: flags}, func() (err error) {
		fd, err = openat(_AT_FDCWD, path, flags, perm)
		return err
	})
	return fd, err
}

// interceptTrap may move the stack, so no argument may be a pointer.
func interceptTrap(trap, fd, a2, a3, a4 uintptr) Errno {
	c := Call{Name: "sync", FD: int(fd)}
	switch trap {
	case SYS_FTRUNCATE:
		c.Name, c.Length = "truncate", int64(a2)
	case SYS_FALLOCATE:
		c.Name, c.Flags, c.Offset, c.Length = "allocate", int(a2), int64(a3), int64(a4)
	}
	errno, _ := Intercept(c, func() error {
		if errno := plainTrap(trap, fd, a2, a3, a4); errno != 0 {
			return errno
		}
		return nil
	}).(Errno)
	return errno
}

//go:nosplit
func plainTrap(trap, a1, a2, a3, a4 uintptr) Errno {
	runtime_entersyscall()
	_, _, errno := RawSyscall6(trap, a1, a2, a3, a4, 0, 0)
	runtime_exitsyscall()
	return errno
}
`},
	{"internal/node/disk/vfs/chaos.go", "", `package vfs

import (
	"syscall"

	"github.com/paxoskv/paxoskv/tests/support/hooks/unsynced"
)

func init() {
	if r := unsynced.NewRecorder(); r != nil {
		syscall.Intercept = func(c syscall.Call, call func() error) error { return r.Run(unsynced.Call(c), call) }
	}
}
`},
}

const (
	syscall3 = "func Syscall(trap, a1, a2, a3 uintptr) (r1, r2 uintptr, err Errno) {"
	syscall6 = "func Syscall6(trap, a1, a2, a3, a4, a5, a6 uintptr) (r1, r2 uintptr, err Errno) {"
)
