package disk

import "os"

// The reserve consists of blocks of the tree's file after its last page. bbolt grows into them, and
// the journals are overwritten in place, so a store needs nothing from a file system that another
// program has filled. Each transaction restores the reserve as far as there is space.
//
// A copy-on-write file system needs new blocks even to overwrite a file. The reserve is released if
// a write fails, and other programs can then take it. On Windows it is kept, and the write waits.

// minRoom is the space in bytes that the smallest transactions need, such as that of a start.
const minRoom = 64 << 10

// reserveSize returns the size that the reserve should have on a volume. A change of one value
// rewrites a leaf of up to four, and possibly its neighbor.
func (s *disk) reserveSize(u usage, volume int64) int64 {
	used, unit := u.end-u.free, s.journalLength()
	size := min(baseReserve*unit+used/8, maxReserve*unit) + min(8*u.longestValue, used)
	if volume > 0 {
		size = min(size, volume/8)
	}
	return max(size, 2*minRoom)
}

// findReserve initializes the usage of a file that has just been opened, and restores its reserve.
func (s *disk) findReserve() {
	end := s.snapshot.Load().length()
	s.changeUsage(func(u *usage) { u.end, u.allocated, u.fragmented = end, end, 0 })
	s.countPages()
	s.restoreReserve()
	if s.currentUsage().isRefused { // XFS refuses even the blocks that the file already has
		occupied := occupiedBytes(s.tree)
		s.changeUsage(func(u *usage) { u.allocated = max(u.allocated, occupied) })
	}
}

// restoreReserve allocates what the reserve lacks. After a release, it waits until that leaves as
// much to the file system.
func (s *disk) restoreReserve() {
	volume, available := volumeSpace(s.absolutePath)
	s.changeUsage(func(u *usage) {
		u.reserve = s.reserveSize(*u, volume)
		u.isReleased = u.isReleased && volume > 0 && available < 2*u.reserve
	})
	if u := s.currentUsage(); !u.isReleased {
		_ = s.allocate(u.end + u.reserve - u.allocated) // the store works without a reserve
	} else {
		s.changeUsage(func(u *usage) { u.isRefused = false }) // no allocation would clear it
	}
}

// allocate adds blocks to the file, as many of the given bytes as it can get.
func (s *disk) allocate(bytes int64) (err error) {
	s.resizing.Lock()
	defer s.resizing.Unlock()
	if bytes > 0 {
		if err := s.checkTree(); err != nil { // after a failed transaction, the end of the tree is unknown
			return err
		}
	}
	for step := bytes; bytes > 0; {
		step = min(step, bytes)
		err = allocateRange(s.tree, s.currentUsage().allocated, step)
		if err == nil {
			bytes -= step
			s.changeUsage(func(u *usage) { u.allocated += step })
			continue
		}
		step /= 2
		if step < minRoom {
			break
		}
	}
	s.changeUsage(func(u *usage) { u.isRefused = lacksSpace(err) })
	return err
}

// allocateRange allocates a range of a file whose content does not matter.
func allocateRange(f *os.File, at, length int64) error {
	if err := preallocate(f, at, length); err == nil || lacksSpace(err) {
		return err
	}
	zeros := make([]byte, minRoom)
	for end := at + length; at < end; at += minRoom {
		if _, err := f.WriteAt(zeros[:min(minRoom, end-at)], at); err != nil {
			return err
		}
	}
	return nil
}

// releaseReserve returns the blocks after the last page to the file system, or changes nothing if
// the file cannot be shortened.
func (s *disk) releaseReserve() error {
	s.resizing.Lock()
	defer s.resizing.Unlock()
	if err := s.checkTree(); err != nil {
		return err
	}
	end := s.currentUsage().end
	if err := shortenMapped(s.tree, end); err != nil {
		return err
	}
	s.changeUsage(func(u *usage) { u.allocated, u.isReleased, u.isRefused = end, true, false })
	return s.tree.Sync() // the blocks may not be available before
}
