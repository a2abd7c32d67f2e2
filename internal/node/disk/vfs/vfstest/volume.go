package vfstest

import (
	"slices"
	"syscall"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// BlockSize is the unit in which files take space. Directories and inodes take none.
const BlockSize = 4096

// volume accounts for the space, in blocks.
type volume struct {
	used     int64 // by the files
	pinned   int64 // by removed files
	taken    int64 // by another program
	isGreedy bool
}

type block int8

const (
	hole   block = iota
	cutOff       // a hole that a truncation has left, which a power cut may undo
	allocated
	copied // allocated, and written since the last sync on a copy-on-write volume
)

// Space implements vfs.FS.
func (s *FS) Space(string) (size, available int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.options.Size, s.freeBlocks() * BlockSize
}

// Used returns the bytes that the files take, including removed ones that are still open.
func (s *FS) Used() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used * BlockSize
}

// Resize sets the size of the volume, which must hold its files.
func (s *FS) Resize(size int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.options.Size = size
	s.yieldSpace()
}

// SetQuota sets Options.Quota.
func (s *FS) SetQuota(quota int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.options.Quota = quota
}

// TakeFreeSpace lets another program take all free space of a volume that has a size. If it is
// greedy, it also takes each block as soon as that is freed.
func (s *FS) TakeFreeSpace(isGreedy bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.taken += s.freeBlocks()
	s.isGreedy = isGreedy
}

// ReturnSpace ends the other program, and frees its space.
func (s *FS) ReturnSpace() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.taken, s.isGreedy = 0, false
}

func (s *FS) freeBlocks() int64 { return max(0, s.options.Size/BlockSize-s.used-s.pinned-s.taken) }

// yieldSpace gives the other program its turn. That program cannot have the blocks whose release a
// power cut has undone.
func (s *FS) yieldSpace() {
	rest := max(0, s.options.Size/BlockSize-s.used-s.pinned)
	if s.isGreedy || s.taken > rest {
		s.taken = rest
	}
}

// allocate gives blocks to a range, or to its beginning, and returns the length of that.
func (s *FS) allocate(n *inode, at, length int64, isCopy bool) (int64, error) {
	if length == 0 {
		return 0, nil
	}
	end := roundUp(at+length, BlockSize)
	n.blocks = append(n.blocks, make([]block, max(0, end-int64(len(n.blocks))))...)
	for i := at / BlockSize; i < end; i++ {
		if n.blocks[i] == copied || n.blocks[i] == allocated && !isCopy {
			continue
		}
		if err := s.takeBlock(); err != nil {
			return max(0, i*BlockSize-at), err
		}
		if n.blocks[i] == allocated {
			n.copies = append(n.copies, i)
		}
		n.blocks[i] = allocated
		if isCopy {
			n.blocks[i] = copied
		}
	}
	return length, nil
}

func (s *FS) takeBlock() error {
	switch {
	case s.options.Size > 0 && s.freeBlocks() == 0:
		return syscall.ENOSPC
	case s.options.Quota > 0 && s.used >= s.options.Quota/BlockSize:
		return syscall.EDQUOT
	}
	s.used++
	return nil
}

// free frees a range of blocks.
func (s *FS) free(n *inode, first, end int64, as block) {
	for i := first; i < min(end, int64(len(n.blocks))); i++ {
		if n.blocks[i] >= allocated {
			n.blocks[i] = as
			s.used--
		}
	}
	before := len(n.copies)
	n.copies = slices.DeleteFunc(n.copies, func(i int64) bool { return first <= i && i < end })
	s.used -= int64(before - len(n.copies))
}

func (s *FS) freeCopies(n *inode) {
	if !s.options.CopyOnWrite {
		return
	}
	s.used -= int64(len(n.copies))
	n.copies = nil
	for i := range n.blocks {
		n.blocks[i] = min(n.blocks[i], allocated)
	}
}

func (s *FS) truncate(n *inode, length int64) {
	n.truncate(length)
	s.free(n, roundUp(length, BlockSize), int64(len(n.blocks)), cutOff)
}

func (s *FS) freeIfUnused(n *inode) {
	if !n.isUnlinked || n.opened > 0 {
		return
	}
	s.used -= n.countBlocks()
	if s.options.DelaysFreeing {
		s.pinned += n.countBlocks()
	}
}

func (n *inode) countBlocks() int64 {
	count := int64(len(n.copies))
	for _, b := range n.blocks {
		if b >= allocated {
			count++
		}
	}
	return count
}

// restoreBlocks makes the blocks agree with the length and content that a power cut has left.
func (n *inode) restoreBlocks() {
	const sectorsPerBlock = BlockSize / vfs.SectorSize
	blocks := make([]block, roundUp(n.length, BlockSize))
	for i := range blocks {
		if i < len(n.blocks) && n.blocks[i] != hole {
			blocks[i] = allocated
		}
	}
	for index, c := range n.cached {
		if c != nil {
			blocks[index/sectorsPerBlock] = allocated
		}
	}
	n.blocks, n.copies = blocks, nil
}
