package vfstest

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// ReadFile returns the content of a file, which must exist. It is not a call: it never fails, and
// is not counted.
func (s *FS) ReadFile(path string) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.mustFind(path)
	data := make([]byte, n.length)
	n.cached.read(data, 0)
	return data
}

// WriteFile creates or replaces a file with ordinary calls, and syncs it and its directory.
func (s *FS) WriteFile(path string, data []byte) error {
	f, err := s.Open(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(data, 0)
	return errors.Join(err, f.Sync(), f.Close(), s.SyncDir(filepath.Dir(path)))
}

// FlipBit flips a bit, from 0 to 7, of the byte at an offset, in the page cache and on the disk.
func (s *FS) FlipBit(path string, at int64, bit int) {
	s.damage(path, at, func(_ *inode, sector []byte) { sector[at%vfs.SectorSize] ^= 1 << bit })
}

// ZeroSector zeroes the sector that has the byte at an offset.
func (s *FS) ZeroSector(path string, at int64) {
	s.damage(path, at, func(_ *inode, sector []byte) { clear(sector) })
}

// RevertSector gives the sector that has the byte at an offset the content of an earlier write, and
// reports whether there was one, other than zeros.
func (s *FS) RevertSector(path string, at int64) (isReverted bool) {
	s.damage(path, at, func(n *inode, sector []byte) {
		if earlier := n.replaced.get(at / vfs.SectorSize); earlier != nil {
			copy(sector, earlier[:])
			isReverted = true
		}
	})
	return isReverted
}

// BreakSector makes the reads of the sector that has the byte at an offset fail with EIO, until a
// write of it is durable.
func (s *FS) BreakSector(path string, at int64) {
	s.damage(path, at, func(n *inode, _ []byte) { n.unreadable = append(n.unreadable, at/vfs.SectorSize) })
}

func (n *inode) isUnreadable(at, length int64) bool {
	return length > 0 && slices.ContainsFunc(n.unreadable, func(index int64) bool {
		return at/vfs.SectorSize <= index && index*vfs.SectorSize < at+length
	})
}

func (s *FS) damage(path string, at int64, change func(n *inode, sector []byte)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.mustFind(path)
	at -= at % vfs.SectorSize
	sector := make([]byte, min(vfs.SectorSize, n.length-at))
	n.cached.read(sector, at)
	change(n, sector)
	n.cached.write(sector, at)
	n.durable.write(sector, at)
}

func (s *FS) mustFind(path string) *inode {
	n := s.entries[filepath.Clean(path)]
	if n == nil {
		panic("vfstest: no file " + path)
	}
	return n
}
