package disk

// Space describes the use of the disk by a store, in bytes.
type Space struct {
	// Files is what the files of the store occupy, with their free pages and the reserve.
	Files int64
	// Used is the part of Files that has data, with the overhead of the tree.
	Used int64
	// Room is how much Used can still grow: the available bytes of the file system and the reusable
	// pages of the tree, less the reserve. It is never negative.
	Room int64
	// MaxWrite, unless it is 0, is the size of the largest record that should be admitted. It is
	// set while most of Room is free pages, which may be too scattered for a long value.
	MaxWrite int64
	// Volume is the size of the file system. It is 0 if that is unknown, and Room is then
	// meaningless.
	Volume int64
	// ReserveSpent reports that the store has less than its whole reserve left. Room is then 0.
	ReserveSpent bool
}

// SpaceKeeper is a Store that manages the space on its disk.
type SpaceKeeper interface {
	// SetSpaceWaiter makes writes wait on a full disk instead of failing. It must precede Append.
	SetSpaceWaiter(SpaceWaiter)
	// NeedsReclaim reports whether Reclaim may raise a low Space.Room. It may be called
	// concurrently with any method.
	NeedsReclaim() bool
	// Reclaim restores the reserve, and starts a checkpoint, which frees the pages of deleted
	// values.
	Reclaim() error
	// Shrinkage describes how the start has shrunk the file. It is valid once Load has returned.
	Shrinkage() Shrinkage
}

// treeOverhead is how many bytes of pages a byte of changes may need: leaves are split in halves.
const treeOverhead = 2

// usage is the state of the tree's file, in bytes.
type usage struct {
	// end is where the last page ends, and allocated where the blocks of the file end.
	end, allocated int64
	// free is the length of the free pages. fragmented is the part that was left when the tree last
	// had to grow: a leaf needs consecutive pages.
	free, fragmented int64
	// pending and applying are the sizes of the changes that are only in the journals.
	pending, applying int64
	longestValue      int64
	// reserve is how much should be allocated after end.
	reserve int64
	// isRefused reports that the last allocation failed. A quota can cause that although the file
	// system has space.
	isRefused bool
	// isReleased reports that the reserve was returned to the file system.
	isReleased bool
}

// owned returns by how much the tree can grow within its file, after the journals are applied.
func (u usage) owned() int64 {
	return u.allocated - u.end + u.free - u.fragmented - treeOverhead*(u.pending+u.applying)
}

// tailPerWrite is the ratio of the space after the last page to Space.MaxWrite. That space must
// take the writes that several proposers have in flight, each of which rewrites a leaf of up to
// four values.
const tailPerWrite = 16

// maxWrite returns Space.MaxWrite. Values like the stored ones stay admissible, because they fit
// where others were deleted.
func (u usage) maxWrite(available int64) int64 {
	tail := available + u.allocated - u.end
	if u.free <= tail {
		return 0
	}
	return max(tail/tailPerWrite, u.longestValue+pageSize)
}

func (s *disk) currentUsage() usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.usage
}

func (s *disk) changeUsage(change func(*usage)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.usage)
}

// countPages updates the usage after a transaction.
func (s *disk) countPages() {
	tree, stats := s.snapshot.Load(), s.db.Stats()
	unused := int64(stats.FreePageN) * int64(tree.pageSize)
	free := unused + int64(stats.PendingPageN)*int64(tree.pageSize)
	s.changeUsage(func(u *usage) {
		if tree.length() > u.end {
			u.fragmented = unused
		}
		gained := max(u.end-u.free-(tree.length()-free), 0) // such pages join the fragments around them
		u.fragmented = max(min(u.fragmented-gained, unused), 0)
		u.end, u.free, u.allocated = tree.length(), free, max(u.allocated, tree.length())
	})
}

// volume returns the size of the file system, and the bytes that the store can get from it.
func (s *disk) volume() (size, available int64) {
	size, available = volumeSpace(s.absolutePath)
	if s.currentUsage().isRefused {
		return size, 0
	}
	return size, available
}

// Space implements Store.
func (s *disk) Space() Space {
	size, available := s.volume()
	u := s.currentUsage()
	if u.end == 0 || s.snapshot.Load() == nil { // not started, or closed
		return Space{}
	}
	room := available + u.owned() - u.reserve
	return Space{
		Files:        u.allocated + 2*s.journalLength(),
		Used:         u.end - u.free,
		Room:         max(room, 0),
		MaxWrite:     u.maxWrite(available),
		Volume:       size,
		ReserveSpent: size > 0 && room < 0,
	}
}

// NeedsReclaim implements SpaceKeeper.
func (s *disk) NeedsReclaim() bool {
	space := s.Space()
	s.mu.Lock()
	defer s.mu.Unlock()
	isLow := space.Volume > 0 && space.Room < space.Used/2+maxReserve*s.journalLength()
	return isLow && len(s.pending) > 0 || s.usage.isRefused || s.usage.isReleased
}

// Reclaim implements SpaceKeeper.
func (s *disk) Reclaim() error {
	if err := s.checkWritable(); err != nil || s.RunningCheckpoint() != nil {
		return err
	}
	if err := s.awaitCheckpoint(); err != nil {
		return s.fail(err)
	}
	s.restoreReserve()
	if len(s.pending) == 0 {
		return nil
	}
	return s.fail(s.rotateJournal())
}
