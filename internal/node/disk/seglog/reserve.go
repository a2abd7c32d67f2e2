package seglog

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// The reserve consists of spare files, which have only zeros. A log works without them, so most
// failures here are ignored, and the next rotation or Reclaim tries again.
//
// A copy-on-write file system needs new blocks even to overwrite a file. The reserve is released if
// a write fails, and other programs can then take it.

// minAllocation is the smallest range in bytes that a file is extended by on a nearly full disk,
// unless a commit needs less.
const minAllocation = 64 << 10

// reserve has the files that are no segments.
type reserve struct {
	spares []spare
	// unlisted has the numbers of the segment files that are not in the list. found has those of
	// the spare files that Open has found.
	unlisted, found []uint32
	// isDue reports that a rotation has used the reserve.
	isDue bool
}

type spare struct {
	number uint32
	length int64
	// file, unless it is nil, can return the space after the program has dropped its privileges.
	file vfs.File
}

// setSpares replaces the list of the spare files.
func (l *Log) setSpares(spares []spare) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reserve.spares, l.usage.spares = spares, 0
	for _, s := range spares {
		l.usage.spares += s.length
	}
}

// addSpare lists a spare file. The longest come first.
func (l *Log) addSpare(s spare) {
	all := append(l.reserve.spares, s)
	slices.SortStableFunc(all, func(a, b spare) int { return int((b.length - a.length) / sectorSize) })
	l.setSpares(all)
}

// popSpare closes the spare at an index, removes it from the list, and returns it with its path.
func (l *Log) popSpare(i int) (spare, string) {
	s := l.reserve.spares[i]
	l.setSpares(slices.Delete(l.reserve.spares, i, i+1))
	path := l.pathOf(spareInfix, s.number)
	if s.file != nil {
		l.closeUnneeded(s.file, path)
	}
	return spare{number: s.number, length: s.length}, path
}

// removeSpare removes the spare at an index, and reports whether it could.
func (l *Log) removeSpare(i int) bool {
	s, path := l.popSpare(i)
	err := l.options.FS.Remove(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !vfs.LacksPermission(err) {
		l.addSpare(s)
		return false
	}
	return true
}

// DropForbiddenSpares gives up the spare files that the program may no longer open, so that Reclaim
// replaces them before the volume is full.
func (l *Log) DropForbiddenSpares() {
	for i, s := range slices.Backward(l.reserve.spares) {
		if l.isForbidden(l.pathOf(spareInfix, s.number)) {
			l.popSpare(i)
		}
	}
}

func (l *Log) unusedSpareNumber() uint32 {
	number := uint32(1)
	for slices.ContainsFunc(l.reserve.spares, func(s spare) bool { return s.number == number }) {
		number++
	}
	return number
}

// findSpares lists the spare files of the last run. A copy of a directory may have holes in them.
func (l *Log) findSpares() {
	for _, number := range l.reserve.found {
		_ = l.withSpare(number, func(f vfs.File, length int64) (int64, error) {
			_ = f.Allocate(0, length) // on a full disk, XFS refuses even the blocks that a file has
			return length, nil
		})
	}
	l.reserve.found = nil
}

// withSpare opens or creates a spare file that is not in the list, and lists it with the length
// that change returns.
func (l *Log) withSpare(number uint32, change func(f vfs.File, length int64) (int64, error)) error {
	path := l.pathOf(spareInfix, number)
	f, err := l.options.FS.Open(path, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	length := min(info.Size, maxSegmentBytes) / sectorSize * sectorSize
	if err == nil {
		length, err = change(f, length)
	}
	if length > 0 {
		l.addSpare(spare{number, length, f}) // it is synced when it becomes a segment
	} else {
		_ = f.Close()
		_ = l.options.FS.Remove(path)
	}
	return err
}

// takeSpare gives the longest spare file, if there is one, the name of a segment.
func (l *Log) takeSpare(segment uint32) error {
	for len(l.reserve.spares) > 0 {
		s, path := l.popSpare(0)
		err := l.options.FS.Rename(path, l.pathOf(segmentInfix, segment))
		if errors.Is(err, fs.ErrNotExist) || vfs.LacksPermission(err) {
			_ = l.options.FS.Remove(path) // new spares take its place
			continue
		}
		if err != nil {
			l.addSpare(s)
		}
		return err
	}
	return nil
}

// returnSpare makes a segment file that has only zeros a spare. It reports whether the file has
// lost its former name.
func (l *Log) returnSpare(segment uint32) bool {
	path, number := l.pathOf(segmentInfix, segment), l.unusedSpareNumber()
	info, err := l.options.FS.Stat(path)
	if err != nil || l.options.FS.Rename(path, l.pathOf(spareInfix, number)) != nil {
		return false
	}
	l.addSpare(spare{number: number, length: min(info.Size, maxSegmentBytes) / sectorSize * sectorSize})
	return true
}

// extend extends a file to a wanted length, or at least to a needed one, and returns the length
// that the file has afterwards. After an error that is the former length.
func (l *Log) extend(f vfs.File, length, wanted, needed int64) (int64, error) {
	for step := wanted - length; ; step = max(roundUp(step/2, blockSize), needed-length) {
		err := f.Allocate(length, step)
		if err == nil {
			return length + step, nil
		}
		_ = f.Truncate(length) // a longer file would only waste space
		if !vfs.LacksSpace(err) || step <= max(needed-length, blockSize) {
			l.noteRefusal(err, step)
			return length, err
		}
	}
}

// noteRefusal sets isRefused after the allocation of some bytes has failed.
func (l *Log) noteRefusal(err error, bytes int64) {
	l.measure()
	l.isRefused.Store(vfs.LacksSpace(err) && (l.volume.Load() == 0 || l.available.Load() >= bytes))
}

// restoreReserveIfDue is restoreReserve after a rotation.
func (l *Log) restoreReserveIfDue() error {
	if !l.reserve.isDue {
		return nil
	}
	return l.restoreReserve()
}

// restoreReserve gives the reserve its size, from the file system or else from the unlisted
// segments, and returns what is left over to the file system.
func (l *Log) restoreReserve() error {
	l.reserve.isDue = false
	if l.checkTail() != nil {
		return nil // the paths may lead into another directory
	}
	l.measure()
	wanted := l.wantedSpares()
	if l.isReleased.Load() && (l.volume.Load() == 0 || l.available.Load() >= 2*wanted) {
		l.isReleased.Store(false) // as much is left to the file system
	}
	if l.isReleased.Load() {
		wanted = 0
	}
	l.isRefused.Store(false)
	l.growSpares(wanted)
	err := l.disposeOfUnlisted(wanted)
	l.shrinkSpares(wanted)
	l.lacksSpares.Store(l.usage.spares < wanted)
	if l.usage.spares >= wanted && l.obtainable() >= wanted { // a shorter file holds fewer commits
		l.trim()
	}
	l.measure()
	return err
}

// wantedSpares returns the length that the spare files should have. An overwrite needs room for the
// longest value. The cleaner needs room for the live records of a segment, which a long commit or
// an earlier limit may have made long. In a large log, there must also be room for so much garbage
// that the cleaner frees it at a tolerable cost.
func (l *Log) wantedSpares() int64 {
	size := l.reserveSize()
	if size == 0 {
		return 0
	}
	longest := l.longestValue()
	for _, g := range l.sealed() {
		longest = max(longest, g.needed())
	}
	return max(l.withheld(), longest+size/2, l.usage.live/minGarbageDivisor)
}

// growSpares allocates spare files up to a total length, as far as there is space.
func (l *Log) growSpares(wanted int64) {
	limit := l.segmentLimit()
	for l.usage.spares < wanted {
		number, lacking := l.unusedSpareNumber(), roundUp(wanted-l.usage.spares, blockSize)
		if last := len(l.reserve.spares) - 1; last >= 0 && l.reserve.spares[last].length < limit {
			s, _ := l.popSpare(last)
			number = s.number
		}
		err := l.withSpare(number, func(f vfs.File, length int64) (int64, error) {
			if length >= limit { // a file that the list had lost
				return length, nil
			}
			return l.extend(f, length, min(length+lacking, limit), min(length+min(lacking, minAllocation), limit))
		})
		if err != nil {
			l.noteRefusal(err, min(lacking, minAllocation, limit))
			return
		}
	}
}

// shrinkSpares removes spare files as long as the others have a total length.
func (l *Log) shrinkSpares(wanted int64) {
	for i, s := range slices.Backward(l.reserve.spares) {
		if l.usage.spares-s.length >= wanted {
			l.removeSpare(i)
		}
	}
	if excess := l.usage.spares - wanted; excess > l.segmentLimit() && l.reserve.spares[0].length > excess {
		s, _ := l.popSpare(0)
		_ = l.withSpare(s.number, func(f vfs.File, length int64) (int64, error) {
			shorter := min(roundUp(s.length-excess, blockSize), length)
			if err := f.Truncate(shorter); err != nil {
				return length, err
			}
			return shorter, nil
		})
	}
}

// trim returns the unused ends of the sealed segments to the file system, and reports whether there
// were any.
func (l *Log) trim() (didTrim bool) {
	for _, g := range l.sealed() {
		if slack := g.slack(); slack > 0 && g.file.Truncate(g.length-slack) == nil {
			l.setLength(g, g.length-slack)
			didTrim = true
		}
	}
	return didTrim
}

// releasingReserve runs an allocation. While that lacks space, it returns a part of the reserve to
// the file system, and repeats it.
func (l *Log) releasingReserve(allocate func() error) error {
	err := allocate()
	for vfs.LacksSpace(err) && (l.trim() || l.releaseSpare()) {
		l.awaitFreed()
		err = allocate()
	}
	return err
}

// releaseSpare removes the shortest spare file, and reports whether it could.
func (l *Log) releaseSpare() bool {
	last := len(l.reserve.spares) - 1
	if last < 0 || l.checkTail() != nil || !l.removeSpare(last) {
		return false
	}
	l.reserve.isDue = true
	return true
}

// releaseReserve returns the whole reserve to the file system, and reports whether there was one.
func (l *Log) releaseReserve() bool {
	didRelease := false
	for l.releaseSpare() {
		didRelease = true
	}
	if didRelease {
		l.isReleased.Store(true)
		l.awaitFreed()
	}
	return didRelease
}

// awaitFreed commits the removal of files. Their blocks may not be available before.
func (l *Log) awaitFreed() { _ = l.options.FS.SyncDir(l.dir()) }
