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
	// Volume is the size of the file system. It is 0 if that is unknown, and Room is then
	// meaningless.
	Volume int64
	// ReserveSpent reports that the store has less than its whole reserve left. Room is then 0.
	ReserveSpent bool
}

// Space implements Store.
func (s *disk) Space() Space {
	tree := s.snapshot.Load()
	if tree == nil {
		return Space{}
	}
	files, free := int64(tree.pages)*int64(tree.pageSize), s.freeBytes.Load()
	size, available := volumeSpace(s.files[0].path)
	room := available + free - min(size/8, 4<<20)
	return Space{Files: files, Used: files - free, Room: max(room, 0), Volume: size, ReserveSpent: size > 0 && room < 0}
}
