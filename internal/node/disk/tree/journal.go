package tree

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/seal"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// JournalNames are the file names of the two journals.
var JournalNames = [2]string{"paxoskv.journal1", "paxoskv.journal2"}

// A commit occupies consecutive sectors of a journal, each with this layout:
//
//	checksum  4 bytes
//	length    4 bytes, of the payload of the whole commit
//	number    8 bytes, of the commit
//	payload   the next part of the payload, padded with zeros
//
// The checksum covers the rest of the sector, the journal's ID and the sector's index, so it also
// detects misdirected writes.
const (
	sectorSize   = 512
	sectorHeader = 16
)

// MissingJournal is fault.ErrDamaged, with the name of a journal that does not exist.
type MissingJournal string

func (e MissingJournal) Error() string {
	return fmt.Sprintf("%v: its journal %s is missing; put that file back", fault.ErrDamaged, string(e))
}

// Is reports whether target is fault.ErrDamaged.
func (e MissingJournal) Is(target error) bool { return target == fault.ErrDamaged }

// journalLayout is what a tree records about its journals; zero if it has none.
type journalLayout struct {
	// ID is that of the first journal, and Sectors the length of each.
	ID, Sectors uint64
	// LastInTree is the number of the last commit that is completely in the tree.
	LastInTree uint64
}

// journals are the commits that are not in the tree.
type journals struct {
	journalLayout
	lastCommit uint64
	// latest has the last value of each changed name of the keys bucket, and sorted the same in the
	// order of the tree.
	latest map[string][]byte
	sorted []change
	// member is the last sealed member state, or nil.
	member []byte
	// obsolete has, for each journal, the ranges without a later commit.
	obsolete [2][]Range
}

// journalCommit is a commit in a journal, which may lack sectors.
type journalCommit struct {
	length  int
	payload []byte
}

func (j *journals) has(name []byte) bool {
	_, has := j.latest[string(name)]
	return has
}

// replay reads the commits that are not in the tree. They must follow the last commit in the tree
// without a gap. A torn last commit is ignored, because it was never reported as durable. The next
// start took its number for a commit in the tree, so sectors of two commits are never combined.
func (j *journals) replay(fsys vfs.FS, dir string) error {
	return j.replayFrom(func(index int) ([]byte, error) {
		return readJournal(fsys, filepath.Join(dir, JournalNames[index]), int64(j.Sectors)*sectorSize)
	})
}

// replayFrom is replay with a function that returns the content of each journal.
func (j *journals) replayFrom(contentOf func(index int) ([]byte, error)) error {
	j.lastCommit, j.latest = j.LastInTree, make(map[string][]byte)
	if j.Sectors == 0 {
		return nil
	}
	all := make(map[uint64]*journalCommit)
	for i := range JournalNames {
		content, err := contentOf(i)
		if err != nil {
			return err
		}
		if err := j.read(content, i, all); err != nil {
			return err
		}
	}
	for next, last := j.LastInTree+1, j.LastInTree+uint64(len(all)); next <= last; next++ {
		switch c, ok := all[next]; {
		case ok && len(c.payload) >= c.length:
			cs, err := decodeChanges(c.payload[:c.length])
			if err != nil {
				return err
			}
			for _, c := range cs {
				j.latest[string(c.name)] = c.value
			}
			j.lastCommit = next
		case !ok || next < last:
			return fmt.Errorf("%w: commit %d is missing from the journals, but a later one exists", fault.ErrDamaged, next)
		}
	}
	j.sortChanges()
	return nil
}

// sortChanges derives member and sorted from latest.
func (j *journals) sortChanges() {
	j.member = j.latest[memberName]
	delete(j.latest, memberName)
	for _, name := range slices.Sorted(maps.Keys(j.latest)) {
		j.sorted = append(j.sorted, change{[]byte(name), j.latest[name]})
	}
}

// read adds the sectors of a journal to the commits that are not in the tree. Each must be intact
// or all zeros.
func (j *journals) read(content []byte, index int, all map[uint64]*journalCommit) error {
	for at := range j.Sectors {
		sector := content[at*sectorSize:][:sectorSize]
		if !isZero(sector) && !isIntact(sector, j.ID+uint64(index), at) {
			return sectorMismatch(index, at)
		}
		number := binary.BigEndian.Uint64(sector[8:])
		if number <= j.LastInTree {
			j.obsolete[index] = appendRange(j.obsolete[index], Range{int64(at) * sectorSize, sectorSize})
			continue
		}
		if all[number] == nil {
			all[number] = &journalCommit{length: int(binary.BigEndian.Uint32(sector[4:]))}
		}
		all[number].payload = append(all[number].payload, sector[sectorHeader:]...)
	}
	return nil
}

// readJournal returns the content of a journal, which must have the given length.
func readJournal(fsys vfs.FS, path string, length int64) ([]byte, error) {
	f, err := fsys.Open(path, os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, MissingJournal(filepath.Base(path))
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if info.Size != length {
		return nil, fmt.Errorf("%w: %s has %d bytes, expected %d", fault.ErrDamaged, path, info.Size, length)
	}
	b := make([]byte, length)
	if _, err := f.ReadAt(b, 0); err != nil {
		return nil, readFailed(err)
	}
	return b, nil
}

func sectorMismatch(index int, at uint64) error {
	return fmt.Errorf("%w: %s: checksum mismatch in sector %d", fault.ErrDamaged, JournalNames[index], at)
}

func isZero(sector []byte) bool { return [sectorSize]byte(sector) == [sectorSize]byte{} }

// isIntact reports whether a sector is undamaged, and was written at this index of this journal.
func isIntact(sector []byte, journal, index uint64) bool {
	address := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, journal), index)
	_, ok := seal.Strip(address, sector)
	return ok
}
