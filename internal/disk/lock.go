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
	f, err := os.OpenFile(path, os.O_RDWR|create, 0o600)
	if err != nil {
		return nil, err
	}
	for end := time.Now().Add(lockTimeout); ; time.Sleep(10 * time.Millisecond) {
		err = tryLock(f)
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
