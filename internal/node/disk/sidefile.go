package disk

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"sync"

	"github.com/paxoskv/paxoskv/internal/node/disk/seal"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// sideFile is a file with one value that a node can do without: its length, a checksum, and the
// value. It is overwritten in place. It has its own mutex, because it is used concurrently with
// Append.
type sideFile struct {
	path string
	// durable makes each write sync. Otherwise only close does.
	durable bool

	mu     sync.Mutex
	file   *os.File // nil before the first write
	closed bool
	// isHeld keeps the file unchanged until release. held is the value to write then, or nil.
	isHeld bool
	held   []byte
}

// read returns the value, or nil if the file is missing or damaged.
func (f *sideFile) read() []byte {
	b, err := os.ReadFile(f.path)
	if err != nil {
		return nil
	}
	length, used := binary.Uvarint(b)
	if used <= 0 || length > uint64(len(b)-used) {
		return nil
	}
	value, intact := seal.Strip([]byte(filepath.Base(f.path)), b[used:used+int(length)])
	if !intact {
		return nil
	}
	return value
}

// write replaces the value.
func (f *sideFile) write(value []byte) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return ErrClosed
	}
	if f.isHeld {
		f.held = value
		return nil
	}
	return f.store(value)
}

// store writes the file. It is called with mu held.
func (f *sideFile) store(value []byte) (err error) {
	sealed := seal.Add([]byte(filepath.Base(f.path)), value)
	if f.file == nil {
		f.file, err = os.OpenFile(f.path, os.O_RDWR|os.O_CREATE, 0o600)
		if err != nil {
			return err
		}
	}
	_, err = f.file.WriteAt(append(binary.AppendUvarint(nil, uint64(len(sealed))), sealed...), 0)
	if err != nil || !f.durable {
		return err
	}
	return errors.Join(f.file.Sync(), vfs.OS{}.SyncDir(filepath.Dir(f.path)))
}

// hold defers all writes until release.
func (f *sideFile) hold() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.isHeld = true
}

// release writes the last value since hold. It ignores an error, as the node can do without it.
func (f *sideFile) release() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.held != nil && !f.closed {
		_ = f.store(f.held)
	}
	f.isHeld, f.held = false, nil
}

func (f *sideFile) close() (err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.file != nil {
		err = errors.Join(f.file.Sync(), f.file.Close())
	}
	f.file, f.closed = nil, true
	return err
}
