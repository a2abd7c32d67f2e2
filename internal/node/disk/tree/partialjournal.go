package tree

import (
	"encoding/binary"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk/seal"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// This file reads damaged journals.

const sectorPayload = sectorSize - sectorHeader

// readJournals replays the journals, or what is left of them.
func (p *Partial) readJournals(fsys vfs.FS, dir string) {
	j := &p.tree.journals
	var contents [len(JournalNames)][]byte
	for i := 0; i < len(contents) && j.Sectors > 0; i++ {
		contents[i] = p.readJournal(fsys, dir, i)
	}
	p.noteLoss(j.replayFrom(func(index int) ([]byte, error) { return contents[index], nil }))
	if p.LostState != nil {
		p.replayParts(contents[:])
	}
	for _, c := range j.sorted {
		p.addIfSlot(c)
	}
}

func (p *Partial) addIfSlot(c change) {
	if w, err := readKey(c.name, c.value); err == nil && w.Slot != nil {
		p.Slots = append(p.Slots, *w.Slot)
	}
}

// readJournal returns the content of a journal in which each sector is intact or all zeros. It
// corrects single flipped bits.
func (p *Partial) readJournal(fsys vfs.FS, dir string, index int) []byte {
	layout, path := p.tree.journals.journalLayout, filepath.Join(dir, JournalNames[index])
	content, err := readJournal(fsys, path, int64(layout.Sectors)*sectorSize)
	if err != nil {
		p.noteLoss(err)
		content = make([]byte, layout.Sectors*sectorSize)
		if file, err := fsys.Open(path, os.O_RDONLY); err == nil {
			_, _ = vfs.ReadAround(file, content, 0) // the checksums show what is missing
			_ = file.Close()                        // nothing was written
		}
	}
	for at := range layout.Sectors {
		sector := content[at*sectorSize:][:sectorSize]
		isRight := func() bool { return isZero(sector) || isIntact(sector, layout.ID+uint64(index), at) }
		if vfs.IsFiller(sector) || !isRight() && !correctBit(sector, isRight) {
			p.noteLoss(sectorMismatch(index, at))
			clear(sector)
		}
	}
	return content
}

// partialCommit is a commit with zeros in the place of its missing sectors.
type partialCommit struct {
	journalCommit
	// first is the index of its first intact sector, and intact the number of those.
	first, intact int
	// followsPrevious reports that no sector is missing before the first intact one.
	followsPrevious bool
}

// replayParts applies the intact changes of all commits that are not in the tree.
func (p *Partial) replayParts(contents [][]byte) {
	j := &p.tree.journals
	all := make(map[uint64]*partialCommit)
	for _, content := range contents {
		previous := uint64(0)
		for at := range len(content) / sectorSize {
			sector := content[at*sectorSize:][:sectorSize]
			number := binary.BigEndian.Uint64(sector[8:])
			if number > j.LastInTree {
				if all[number] == nil {
					all[number] = &partialCommit{first: at, followsPrevious: at == 0 || previous+1 == number}
				}
				all[number].add(sector, at)
			}
			previous = number
		}
	}
	j.latest, j.sorted = make(map[string][]byte), nil
	for _, number := range slices.Sorted(maps.Keys(all)) {
		p.apply(all[number])
	}
	j.sortChanges()
}

func (c *partialCommit) add(sector []byte, at int) {
	c.length = int(binary.BigEndian.Uint32(sector[4:]))
	c.padTo((at - c.first) * sectorPayload)
	c.payload = append(c.payload, sector[sectorHeader:]...)
	c.intact++
}

func (c *partialCommit) padTo(length int) {
	c.payload = append(c.payload, make([]byte, max(length-len(c.payload), 0))...)
}

// apply applies the changes of a commit up to the first one whose position is unknown. A deletion
// has no checksum, so it counts only in a whole commit.
func (p *Partial) apply(c *partialCommit) {
	if len(c.payload) < c.length && !c.followsPrevious {
		return
	}
	c.padTo(c.length)
	isWhole := c.intact*sectorPayload >= c.length
	changes, _ := decodeChanges(c.payload[:c.length])
	for _, change := range changes {
		_, isIntact := seal.Strip(change.name, change.value)
		switch {
		case len(change.name) == 0:
			return
		case isIntact || isWhole:
			p.tree.journals.latest[string(change.name)] = change.value
		case len(change.value) > 0:
			p.noteDamaged(change.name, change.value)
		}
	}
}
