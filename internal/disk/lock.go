package disk

import (
	"errors"
	"os"
	"time"
)

// lockFile opens a file with an exclusive lock, which is released when the file is closed or the
// process exits. The lock must precede any read, because another process could be writing. create
// is os.O_CREATE or 0.
func lockFile(path string, create int) (*os.File, error) {
	return openLocked(path, os.O_RDWR|create)
}

// openLocked opens and locks a file. With os.O_RDONLY, the lock is shared with other readers.
func openLocked(path string, flag int) (*os.File, error) {
	f, err := os.OpenFile(path, flag, 0o600)
	if err != nil {
		return nil, err
	}
	for end := time.Now().Add(lockTimeout); ; time.Sleep(10 * time.Millisecond) {
		err = tryLock(f, flag == os.O_RDONLY)
		if !errors.Is(err, ErrLocked) || time.Now().After(end) {
			break
		}
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}
