package disk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// writeFile durably creates or replaces a file. After a crash, it may be incomplete.
func writeFile(fsys vfs.FS, path string, content []byte) error {
	f, err := fsys.Open(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	if err := errors.Join(writeAndSync(f, content, 0), f.Close()); err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(path))
}

func writeAndSync(f vfs.File, content []byte, at int64) error {
	if _, err := f.WriteAt(content, at); err != nil {
		return err
	}
	return f.Sync()
}

func readFile(fsys vfs.FS, path string) (content []byte, err error) {
	err = withFile(fsys, path, func(f vfs.File) error {
		info, err := f.Stat()
		if err != nil {
			return err
		}
		content = make([]byte, info.Size)
		_, err = f.ReadAt(content, 0)
		return err
	})
	return content, err
}

// withFile calls use with an existing file that is open for reading and writing.
func withFile(fsys vfs.FS, path string, use func(vfs.File) error) error {
	f, err := fsys.Open(path, os.O_RDWR)
	if err != nil {
		return err
	}
	return errors.Join(use(f), f.Close())
}

func removeIfPresent(fsys vfs.FS, path string) error {
	if err := fsys.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
