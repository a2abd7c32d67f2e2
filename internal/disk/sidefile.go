package disk

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"sync"

	"github.com/paxoskv/paxoskv/internal/disk/seal"
	"github.com/paxoskv/paxoskv/internal/disk/vfs"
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
func (f *sideFile) write(value []byte) (err error) {
	sealed := seal.Add([]byte(filepath.Base(f.path)), value)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return ErrClosed
	}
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

func (f *sideFile) close() (err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.file != nil {
		err = errors.Join(f.file.Sync(), f.file.Close())
	}
	f.file, f.closed = nil, true
	return err
}
