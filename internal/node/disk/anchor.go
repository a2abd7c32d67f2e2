package disk

import (
	"bytes"
	_ "embed"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/node/disk/packfs"
	"github.com/paxoskv/paxoskv/internal/node/disk/seal"
	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// The anchor has the name that the tree had. It begins with a stub, which makes earlier releases
// refuse the directory, and a sector with this content:
//
//	magic
//	checksum  4 bytes, of the magic and the following fields
//	format    8 bytes
//	ID        8 bytes, of the log
//
// A later format must keep the magic, the checksum and the format where they are.
//
// Two other sectors have the root of package packfs. Only those ever change, and any packed files
// follow the anchor.
const (
	anchorMagic   = "paxoskv anchor\n\x00"
	trailerFields = seal.Length + 2*8
)

// anchorBytes is the length of an anchor. It is that of a page of a tree, and the least that bbolt
// accepts.
const anchorBytes = 4096

// anchorRootsAt has the last sector of the anchor, and an unused one of the stub's second page.
var anchorRootsAt = []int64{anchorBytes - vfs.SectorSize, 3 * vfs.SectorSize}

// anchorStub is a tree of three pages of 1 KiB: two meta pages, and a leaf with two inline buckets.
// keys is empty, and about has only the sealed value 7 under the name format. bbolt wrote the pages
// on a little-endian machine, and they were renumbered to omit the free ones.
//
//go:embed anchorstub.bin
var anchorStub []byte

// errNoAnchor means that a file is no anchor, and may be a tree.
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
	// packed has the files in the anchor.
	packed *packfs.FS
	// loss, unless it is nil, is why a Reader cannot tell what the file had.
	loss error
	// verified is the state of the file when its content was last found intact, or nil. isDamaged
	// reports that it must be written again.
	verified  atomic.Pointer[vfs.Info]
	isDamaged atomic.Bool
}

func anchorContent(id uint64) []byte {
	fields := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, format), id)
	b := make([]byte, anchorBytes)
	copy(b[copy(b, anchorStub):], append([]byte(anchorMagic), seal.Add([]byte(anchorMagic), fields)...))
	return b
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

// anchorBlock is the content of what may be an anchor, as it was read.
type anchorBlock struct {
	bytes []byte
	// damage is the error of a read of some of its sectors, and err any other error.
	damage, err error
}

func (a *anchor) read() (b anchorBlock) {
	b.bytes = make([]byte, anchorBytes)
	b.damage, b.err = vfs.ReadAround(a.file, b.bytes, 0)
	return b
}

func (b anchorBlock) hasStub() bool { return bytes.HasPrefix(b.bytes, anchorStub[:vfs.SectorSize]) }

func (b anchorBlock) hasMagic() bool {
	return bytes.HasPrefix(b.bytes[len(anchorStub):], []byte(anchorMagic))
}

// trailer returns the checksum, the format and the ID.
func (b anchorBlock) trailer() []byte {
	return b.bytes[len(anchorStub)+len(anchorMagic):][:trailerFields]
}

// errNoID means that the trailer of an anchor fails its checksum.
var errNoID = fmt.Errorf("%w: checksum mismatch in the ID of the log", ErrDamaged)

// id returns the ID of the log, errNoID, or ErrFormat.
func (b anchorBlock) id() (uint64, error) {
	fields, isIntact := seal.Strip([]byte(anchorMagic), b.trailer())
	if !isIntact {
		return 0, errNoID
	}
	if found := binary.BigEndian.Uint64(fields); found != format {
		return 0, fmt.Errorf("%w: %d; this version supports 1 to %d, so run a later one", ErrFormat, found, format)
	}
	return binary.BigEndian.Uint64(fields[8:]), nil
}

// logPrefix returns the prefix of the files of the log. They are beside the target of a symbolic
// link, unless the anchor alone was moved there.
func (a *anchor) logPrefix(fsys vfs.FS) (string, error) {
	if _, err := os.Readlink(a.path); err != nil {
		return a.path, nil
	}
	if segments, err := seglog.Segments(fsys, a.path); err != nil && !vfs.LacksPermission(err) || len(segments) > 0 {
		return a.path, err
	}
	return filepath.EvalSymlinks(a.path)
}

func (a *anchor) dir() string { return filepath.Dir(a.path) }
