// Package cache shares builds between test packages, which run as separate processes. Its directory
// is PAXOSKV_CACHE, or paxoskv in the user's cache directory, and may be removed whenever no test
// runs.
package cache

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// Key names an entry of a kind by everything that determines its contents.
func Key(kind string, inputs ...string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", inputs))
	return fmt.Sprintf("%s-%x", kind, sum[:12])
}

// Locked calls use with the path of an entry, which may not exist yet. No other caller uses the
// entry meanwhile.
func Locked(key string, use func(path string) error) error {
	dir := os.Getenv("PAXOSKV_CACHE")
	if dir == "" {
		user, err := os.UserCacheDir()
		if err != nil {
			return fmt.Errorf("no directory for the builds of the tests: %w; set PAXOSKV_CACHE", err)
		}
		dir = filepath.Join(user, "paxoskv")
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	path := filepath.Join(dir, key)
	lock, err := os.Create(path + ".lock")
	if err != nil {
		return err
	}
	defer lock.Close()
	for {
		err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX)
		if err == nil {
			return use(path)
		}
		if !errors.Is(err, syscall.EINTR) {
			return fmt.Errorf("locking %s: %w", lock.Name(), err)
		}
	}
}

// Dir returns a directory that callers must not change. If it is missing, fill writes its files
// into an empty directory, which becomes the entry only if fill succeeds.
func Dir(key string, fill func(dir string) error) (dir string, err error) {
	err = Locked(key, func(path string) error {
		dir = path
		if _, err := os.Stat(path); err == nil {
			return nil
		}
		partial := path + ".partial"
		if err := errors.Join(os.RemoveAll(partial), os.Mkdir(partial, 0o755)); err != nil {
			return err
		}
		if err := fill(partial); err != nil {
			return err
		}
		return os.Rename(partial, path)
	})
	return dir, err
}
