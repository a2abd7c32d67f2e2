package disk

import (
	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A rollback is detected before the member votes if a member that it reaches during its check has
// the mark of any lost write. It is missed in these cases:
//
//   - The members with the mark are unreachable, and the others form a quorum with the rolled-back
//     one. For example, A and B accept a value while C is down; A stops; C starts, and B starts
//     from a copy. B votes until A returns. It then rejoins, but what B and C decided meanwhile
//     stays, and may contradict the lost value.
//   - No member has the mark. That is so in a cluster of one, if all directories are restored
//     together, or if all members that received the mark have lost it: they restarted without a
//     data directory, were killed within 20 ms of receiving it, or lost power before the operating
//     system wrote the file. A mark may also never leave a member that is killed within 20 ms of
//     the write, or that has no direct connection to another member.
//   - Nodes of release 0.1 or 0.2 are involved. They neither send nor keep marks, and count as
//     members without evidence. Writes that a directory receives under these versions can hide a
//     rollback to before the downgrade.
//   - The evidence is too old. Marks cover the latest 4 incarnations in which a member wrote, and a
//     directory records its latest 64 starts.

// MarksName is the side file that has the marks of the members. Only Close syncs it, so it never
// delays a commit. If it is missing or damaged, there are no marks.
const MarksName = "paxoskv.marks"

// Marks returns the marks that were saved last; zero if there are none.
func (s *disk) Marks() paxos.SavedMarks {
	saved, err := codec.ReadMarks(s.marks.read())
	if err != nil {
		return paxos.SavedMarks{}
	}
	return saved
}

// SaveMarks replaces the saved marks.
func (s *disk) SaveMarks(saved paxos.SavedMarks) error {
	value, err := codec.AppendMarks(nil, &saved)
	if err != nil {
		return err
	}
	return s.marks.write(value)
}
