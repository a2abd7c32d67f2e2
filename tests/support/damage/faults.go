package damage

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/tests/support/hooks"
)

const sectorSize = vfs.SectorSize

// A Fault is what happens to a sector.
type Fault string

// The faults. To a node that is built without hooks.Edits, a ReadError is a sector of other bytes.
const (
	FlippedBit   Fault = "flipped bit"
	ZeroedSector Fault = "zeroed sector"
	StaleSector  Fault = "stale sector"
	ReadError    Fault = "read error"
)

// Faults has all of them.
var Faults = []Fault{FlippedBit, ZeroedSector, StaleSector, ReadError}

// ErrChanged means that the node has changed or removed a sector since it was read.
var ErrChanged = errors.New("the sector has changed since it was read")

// A Change replaces the content of one sector.
type Change struct {
	sector  Range
	content []byte
}

// Plan returns a change by a fault within a range. It affects other bytes only if the range has no
// whole sector.
func (l *Log) Plan(r *rand.Rand, f Fault, target Range) Change {
	at := target.Offset + r.IntN(target.Length)
	first, end := (target.Offset+sectorSize-1)/sectorSize, (target.Offset+target.Length)/sectorSize
	if first < end {
		at = first*sectorSize + r.IntN((end-first)*sectorSize)
	}
	c := Change{Range{target.File, at - at%sectorSize, sectorSize}, make([]byte, sectorSize)}
	switch f {
	case FlippedBit:
		copy(c.content, c.sector.Bytes())
		c.content[at%sectorSize] ^= 1 << r.IntN(8)
	case StaleSector:
		copy(c.content, l.earlierSector(r, c.sector))
	case ReadError:
		copy(c.content, strings.Repeat(hooks.Unreadable, sectorSize))
	}
	return c
}

// FaultFor returns a random fault that leaves an entry recognizable. Zeros in one of the last
// commits look like a torn write, also after a power cut has removed a later commit.
func (l *Log) FaultFor(r *rand.Rand, e Entry) Fault {
	const lastCommits = 3
	if f := Faults[r.IntN(len(Faults))]; f != ZeroedSector || e.Commit < len(l.Commits)-lastCommits {
		return f
	}
	return FlippedBit
}

// earlierSector returns a sector of the oldest segment that differs from a given one, as a reused
// file may have had it.
func (l *Log) earlierSector(r *rand.Rand, sector Range) []byte {
	oldest := l.Segments[0].Bytes()
	for _, i := range r.Perm(len(oldest) / sectorSize) {
		if earlier := oldest[i*sectorSize:][:sectorSize]; !bytes.Equal(earlier, sector.Bytes()) {
			return earlier
		}
	}
	return nil
}

// Apply overwrites the sector in place, or returns ErrChanged. The node must be stopped or paused,
// because it could otherwise reuse the file between the comparison and the write.
func (c Change) Apply() error {
	file, err := os.OpenFile(c.sector.Path, os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return ErrChanged
	} else if err != nil {
		return err
	}
	defer file.Close()
	found := make([]byte, sectorSize)
	if _, err := file.ReadAt(found, int64(c.sector.Offset)); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if !bytes.Equal(found, c.sector.Bytes()) {
		return ErrChanged
	}
	_, err = file.WriteAt(c.content, int64(c.sector.Offset))
	return err
}

func (c Change) String() string {
	return fmt.Sprintf("the sector at offset %d of %s", c.sector.Offset, filepath.Base(c.sector.Path))
}
