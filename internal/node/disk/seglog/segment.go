package seglog

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// The name of a file is the prefix, one of these, and a number.
const (
	segmentInfix = ".log-"
	spareInfix   = ".spare-"
)

// blockSize is the unit in which file systems usually allocate.
const blockSize = 4096

// segment is an open file of the log.
type segment struct {
	number   uint32
	path     string
	file     vfs.File
	identity vfs.Identity
	log      *Log

	// damage is the first that was found outside the bytes of a value, or a read error. isCondemned
	// makes the cleaner retire the segment, whatever its garbage is. Any goroutine may set them.
	damage      atomic.Pointer[error]
	isCondemned atomic.Bool

	// The other fields are guarded like those of Log.

	// end is the offset after the last commit, and length that of the file.
	end, length int64
	// live is the size of the live records.
	live int64
	// kills is the number of needed kills, and killsByTarget divides it by the segments of their
	// records.
	kills         int64
	killsByTarget map[uint32]int32
	witness       witness
	// isMisplaced reports that the path has stopped leading to the file.
	isMisplaced atomic.Bool
	// isOverwritten reports that the file has lost its witness.
	isOverwritten atomic.Bool
}

// needed returns the bytes that the cleaner has to move.
func (g *segment) needed() int64 { return g.live + g.kills*killBytes }

// garbage returns the bytes that cleaning frees.
func (g *segment) garbage() int64 { return g.end - g.needed() }

// slack returns the bytes of the unused blocks at the end of the file.
func (g *segment) slack() int64 { return max(g.length-roundUp(g.end, blockSize), 0) }

// damaged returns a fault.ErrDamaged that names the file.
func (g *segment) damaged(format string, arguments ...any) error {
	return fmt.Errorf("%w: %s: %s", fault.ErrDamaged, filepath.Base(g.path), fmt.Sprintf(format, arguments...))
}

// read fills b from an offset. Unreadable sectors are no error: they mark the segment, and get a
// content that fails the checksums.
func (g *segment) read(b []byte, at int64) error {
	damage, err := vfs.ReadAround(g.file, b, at)
	if errors.Is(damage, io.EOF) {
		g.mark(g.damaged("the file is truncated before offset %d", at+int64(len(b))))
	} else if damage != nil {
		g.mark(g.damaged("a read of %d bytes at offset %d has failed: %v", len(b), at, damage))
	}
	return err
}

// usage has the sums of the sizes of the segments, and the length of the spare files.
type usage struct{ end, length, slack, live, kills, spares int64 }

// setExtent changes the end and the length of a listed segment. It is called with mu held.
func (l *Log) setExtent(g *segment, end, length int64) {
	u := &l.usage
	u.end, u.length, u.slack = u.end-g.end+end, u.length-g.length+length, u.slack-g.slack()
	g.end, g.length = end, length
	u.slack += g.slack()
}

// setLength records the length of the file of a listed segment.
func (l *Log) setLength(g *segment, length int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.setExtent(g, g.end, length)
}

// enlist makes a segment the tail.
func (l *Log) enlist(g *segment) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.segments = append(l.segments, g)
	u := &l.usage
	u.end, u.length, u.slack = u.end+g.end, u.length+g.length, u.slack+g.slack()
}

// delist removes a segment that has no live record. It is called with mu held. Any kills that it
// still has were unreadable. Their records are unknown, so the segments of those must go too.
func (l *Log) delist(g *segment) {
	for target, count := range g.killsByTarget {
		if count > 0 {
			l.segment(target).isCondemned.Store(true)
		}
	}
	l.usage.kills -= g.kills
	l.setExtent(g, 0, 0)
	l.segments = slices.DeleteFunc(l.segments, func(other *segment) bool { return other == g })
	l.forgetKills(g.number)
}

// segment returns the listed segment with a number, or nil.
func (l *Log) segment(number uint32) *segment {
	i, ok := slices.BinarySearchFunc(l.segments, number, func(g *segment, n uint32) int { return cmp.Compare(g.number, n) })
	if !ok {
		return nil
	}
	return l.segments[i]
}

func (l *Log) tail() *segment { return l.segments[len(l.segments)-1] }

// sealed returns all segments but the tail.
func (l *Log) sealed() []*segment { return l.segments[:len(l.segments)-1] }

func (l *Log) dir() string { return filepath.Dir(l.options.Prefix) }

func (l *Log) pathOf(infix string, number uint32) string {
	return pathOf(l.options.Prefix, infix, number)
}

func pathOf(prefix, infix string, number uint32) string {
	return fmt.Sprintf("%s%s%08d", prefix, infix, number)
}

// openSegment opens the file of a segment. create is os.O_CREATE or 0.
func (l *Log) openSegment(number uint32, create int) (*segment, error) {
	g, flag := &segment{number: number, path: l.pathOf(segmentInfix, number), log: l}, os.O_RDWR|create
	if l.options.IsReadOnly {
		flag = os.O_RDONLY
	}
	file, err := l.options.FS.Open(g.path, flag)
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	g.file, g.identity, g.length = file, info.Identity, min(info.Size, maxSegmentBytes)/sectorSize*sectorSize
	return g, nil
}

// listFiles returns the numbers of the segments and of the spare files with a prefix, in ascending
// order.
func listFiles(fsys vfs.FS, prefix string) (segments, spares []uint32, err error) {
	names, err := fsys.List(filepath.Dir(prefix))
	prefix = filepath.Base(prefix)
	numbers := func(infix string) (all []uint32) {
		for _, name := range names {
			n, err := strconv.ParseUint(strings.TrimPrefix(name, prefix+infix), 10, 32)
			if err == nil && n > 0 && name == pathOf(prefix, infix, uint32(n)) {
				all = append(all, uint32(n))
			}
		}
		slices.Sort(all)
		return all
	}
	return numbers(segmentInfix), numbers(spareInfix), err
}

// Segments returns the paths of the segments with a prefix, oldest first.
func Segments(fsys vfs.FS, prefix string) (paths []string, err error) {
	segments, _, err := listFiles(fsys, prefix)
	for _, number := range segments {
		paths = append(paths, pathOf(prefix, segmentInfix, number))
	}
	return paths, err
}

// FirstSegment returns the path of the only file that Create makes.
func FirstSegment(prefix string) string { return pathOf(prefix, segmentInfix, 1) }
