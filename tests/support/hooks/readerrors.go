package hooks

import (
	"fmt"

	"github.com/paxoskv/paxoskv/tests/support/overlay"
)

// Unreadable makes each read that includes it fail with EIO. So a sector that is filled with it
// behaves like a bad one: it stays with its file, and is readable again once it is overwritten.
const Unreadable = "\x01BADSEC\x01"

var readErrorEdits = []overlay.Edit{
	{"internal/node/disk/vfs/chaosreads.go", "", fmt.Sprintf(`package vfs

import (
	"bytes"
	"io/fs"
	"syscall"
)

func (f osFile) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(b, at)
	if !bytes.Contains(b[:n], []byte(%q)) {
		return n, err
	}
	clear(b)
	return 0, &fs.PathError{Op: "read", Path: f.Name(), Err: syscall.EIO}
}
`, Unreadable)},
}
