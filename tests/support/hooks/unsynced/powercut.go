//go:build linux

package unsynced

import (
	"encoding/json"
	"errors"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// SectorSize is the unit in which a power cut loses content, in bytes.
const SectorSize = 512

// Losses counts what a power cut has undone.
type Losses struct{ Sectors, Lengths, Entries int }

// cut is a running PowerCut.
type cut struct {
	Losses
	dataDir, journals string
	// losesContent and losesEntry decide on one change.
	losesContent, losesEntry func() bool
}

// PowerCut undoes all or some of the changes that a dead node has not synced. It keeps those whose
// reversal does not fit on the volume.
func PowerCut(dataDir, journals string, r *rand.Rand) (Losses, error) {
	c := &cut{dataDir: dataDir, journals: journals, losesContent: drawChance(r), losesEntry: drawChance(r)}
	files, err := os.ReadDir(dataDir)
	err = ignoreAbsence(err)
	for _, entry := range files {
		file, infoErr := entry.Info()
		if infoErr != nil {
			return c.Losses, infoErr
		}
		err = errors.Join(err, c.undoContent(filepath.Join(dataDir, entry.Name()), journalName(file)))
	}
	err = errors.Join(err, c.undoEntries(), removeAll(journals, "*"))
	return c.Losses, err
}

// drawChance returns a function that is true always, for half of its calls, or for few.
func drawChance(r *rand.Rand) func() bool {
	chance := []float64{1, 1, 0.5, 0.1}[r.IntN(4)]
	return func() bool { return r.Float64() < chance }
}

// undoContent gives a file one of its lengths since the last sync, and each sector its synced or
// its latest content.
func (c *cut) undoContent(path, journal string) error {
	notes, _, err := readNotes(filepath.Join(c.journals, journal))
	if err != nil || len(notes) == 0 {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	// A truncation that is kept has discarded the content from its offset on.
	length, discarded, keepsLength := info.Size(), int64(math.MaxInt64), false
	isLost := make(map[int64]bool)
	for _, n := range slices.Backward(notes) {
		if n.Length != length && !keepsLength {
			if keepsLength, err = c.undoLength(file, length, n); err != nil {
				return err
			}
			if !keepsLength {
				length = n.Length
			}
		}
		if n.IsTruncation && keepsLength {
			discarded = min(discarded, n.Offset)
		} else if !n.IsTruncation {
			err = errors.Join(err, c.undoSectors(file, n, min(length, discarded), isLost))
		}
	}
	return err
}

// undoLength may undo the change of a note to the given length, and reports whether it has kept it.
func (c *cut) undoLength(file *os.File, length int64, n note) (isKept bool, err error) {
	if !c.losesContent() {
		return true, nil
	}
	if n.IsTruncation {
		if _, err = file.WriteAt(n.old, n.Offset); errors.Is(err, syscall.ENOSPC) {
			return true, file.Truncate(length)
		}
	}
	c.Lengths++
	return false, errors.Join(err, file.Truncate(n.Length))
}

// undoSectors restores the content of a note before an offset, in the lost sectors. It adds the
// decisions on further sectors to isLost.
func (c *cut) undoSectors(file *os.File, n note, before int64, isLost map[int64]bool) error {
	end := min(n.Offset+n.OldBytes, before)
	for at := n.Offset; at < end; at += SectorSize - at%SectorSize {
		sector := at / SectorSize
		if _, isDecided := isLost[sector]; !isDecided {
			isLost[sector] = c.losesContent()
			if isLost[sector] {
				c.Sectors++
			}
		}
		if !isLost[sector] {
			continue
		}
		old := n.old[at-n.Offset : min((sector+1)*SectorSize, end)-n.Offset]
		if _, err := file.WriteAt(old, at); err != nil && !errors.Is(err, syscall.ENOSPC) {
			return err
		}
	}
	return nil
}

// undoEntries undoes changes of the directory. It keeps each on whose names a kept one depends.
func (c *cut) undoEntries() error {
	notes, _, err := readNotes(filepath.Join(c.journals, entriesJournal))
	if err != nil {
		return err
	}
	isKept := make(map[string]bool)
	for _, n := range slices.Backward(notes) {
		var change entryChange
		if err := json.Unmarshal(n.old, &change); err != nil {
			return err
		}
		if !isKept[change.From] && !isKept[change.To] && c.losesEntry() {
			if err := c.undoEntry(change); err == nil {
				c.Entries++
				continue
			} else if !errors.Is(err, syscall.ENOSPC) {
				return err
			}
		}
		isKept[change.From], isKept[change.To], isKept[""] = true, true, false
	}
	return nil
}

// undoEntry undoes the latest change of its names. A kill or an error may have prevented it.
func (c *cut) undoEntry(change entryChange) error {
	from, to := filepath.Join(c.dataDir, change.From), filepath.Join(c.dataDir, change.To)
	switch {
	case change.From == "":
		return ignoreAbsence(os.Remove(to))
	case exists(from):
		return nil
	case change.Saved == "":
		return os.Rename(to, from)
	}
	saved, restored := filepath.Join(c.journals, change.Saved), filepath.Join(c.dataDir, change.Saved)
	if err := errors.Join(c.undoContent(saved, change.Saved+journalSuffix), copyFile(saved, restored)); err != nil {
		return errors.Join(err, ignoreAbsence(os.Remove(restored)))
	}
	if change.To == "" {
		return os.Rename(restored, from)
	}
	return errors.Join(os.Rename(to, from), os.Rename(restored, to))
}
