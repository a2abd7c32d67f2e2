package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/paxoskv/paxoskv/internal/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/disk/vfs"
)

// The anchor has the name that the tree had, and never changes. It consists of a stub, which makes
// earlier releases refuse the directory, and a sector with this content:
//
//	magic
//	checksum  4 bytes, of the magic and the following fields
//	format    8 bytes
//	ID        8 bytes, of the log
//
// A later format must keep the magic, the checksum and the format where they are.
const (
	anchorMagic   = "paxoskv anchor\n\x00"
	trailerFields = sealLength + 2*8
)

// anchorStub is a placeholder.
var anchorStub = make([]byte, 4096)

// errNoAnchor means that a file does not end like an anchor.
var errNoAnchor = errors.New("not an anchor")

// anchor is the open anchor of a directory. It is locked, in case the lock file of a running node
// is deleted: that node's writes would look like corruption, and an operator might delete the
// directory.
type anchor struct {
	file vfs.File
	// path is absolute, because the program may change its working directory.
	path string
	info vfs.Info
	id   uint64
}

func anchorContent(id uint64) []byte {
	fields := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, format), id)
	b := make([]byte, len(anchorStub)+vfs.SectorSize)
	copy(b[copy(b, anchorStub):], append([]byte(anchorMagic), seal([]byte(anchorMagic), fields)...))
	return b
}

// writeAnchor makes a durable file with the content of an anchor.
func writeAnchor(fsys vfs.FS, path string, id uint64) error {
	f, err := fsys.Open(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(anchorContent(id), 0); err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(path))
}

// open opens and locks the file. The caller must close it, even after an error.
func (a *anchor) open(fsys vfs.FS, path string, isReadOnly bool) (err error) {
	a.path, err = filepath.Abs(path)
	if err != nil {
		return err
	}
	flag := os.O_RDWR
	if isReadOnly {
		flag = os.O_RDONLY
	}
	a.file, err = fsys.Open(a.path, flag)
	if err != nil {
		return err
	}
	if err := a.file.Lock(isReadOnly); err != nil {
		return err
	}
	a.info, err = a.file.Stat()
	return err
}

// readID returns the ID of the log, or errNoAnchor.
func (a *anchor) readID() (uint64, error) {
	b := make([]byte, len(anchorMagic)+trailerFields)
	_, err := a.file.ReadAt(b, int64(len(anchorStub)))
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	sealed, hasMagic := bytes.CutPrefix(b, []byte(anchorMagic))
	if !hasMagic || a.info.Size > int64(len(anchorStub)+vfs.SectorSize) { // a tree may have any bytes there
		return 0, errNoAnchor
	}
	fields, isIntact := unseal([]byte(anchorMagic), sealed)
	if !isIntact {
		return 0, fmt.Errorf("%w: checksum mismatch in the ID of the log", ErrDamaged)
	}
	if found := binary.BigEndian.Uint64(fields); found != format {
		return 0, fmt.Errorf("%w: %d; this version supports 1 to %d, so run a later one", ErrFormat, found, format)
	}
	return binary.BigEndian.Uint64(fields[8:]), nil
}

// check returns ErrMissing if the path no longer leads to the file, and ErrDamaged if the file was
// overwritten.
func (a *anchor) check(fsys vfs.FS) error {
	found, err := seglog.CheckPath(fsys, a.path, a.info.Identity)
	if err != nil || found.Identity == nil || found.Size == a.info.Size && found.Modified.Equal(a.info.Modified) {
		return err
	}
	if id, err := a.readID(); err != nil || id != a.id || found.Size != a.info.Size {
		return seglog.Overwritten(a.path)
	}
	return nil
}

// logPrefix returns the prefix of the files of the log. They are beside the target of a symbolic
// link, unless the anchor alone was moved there.
func (a *anchor) logPrefix(fsys vfs.FS) (string, error) {
	if _, err := os.Readlink(a.path); err != nil {
		return a.path, nil
	}
	if segments, err := seglog.Segments(fsys, a.path); err != nil || len(segments) > 0 {
		return a.path, err
	}
	return filepath.EvalSymlinks(a.path)
}

func (a *anchor) dir() string { return filepath.Dir(a.path) }
