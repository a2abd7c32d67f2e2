package seglog

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// A segment file is unlisted once the cleaner has retired it, or if a crash has interrupted the
// rotation to it. It is then removed, or becomes a spare.

// unlist closes a retired segment.
func (l *Log) unlist(g *segment) {
	l.closeUnneeded(g.file, g.path)
	l.reserve.isDue = true
	if !g.isMisplaced.Load() { // otherwise a file with its path is not the log's
		l.reserve.unlisted = append(l.reserve.unlisted, g.number)
	}
}

// closeUnneeded closes a file whose content does not matter. If the program has dropped its
// privileges, only the open file can still return the space.
func (l *Log) closeUnneeded(f vfs.File, path string) {
	if l.isForbidden(path) {
		_ = f.Truncate(0)
	}
	_ = f.Close()
}

// isForbidden reports whether the program lacks the permission to open a file for writing.
func (l *Log) isForbidden(path string) bool { return vfs.IsForbidden(l.options.FS, path, os.O_RDWR) }

// adoptUnlisted decides which of the unlisted files that Open has found are the log's own. The
// others stay as they are.
func (l *Log) adoptUnlisted() {
	l.reserve.unlisted = slices.DeleteFunc(l.reserve.unlisted, func(number uint32) bool {
		if number > l.tail().number { // it is blank, and the next rotation needs its name
			l.returnSpare(number)
			return true
		}
		if !l.isOwn(number) {
			l.warn("%s is not a segment of this log, and is ignored", filepath.Base(l.pathOf(segmentInfix, number)))
			return true
		}
		return false
	})
}

// isOwn reports whether a file begins like a segment of this log, which may be partly zeroed.
func (l *Log) isOwn(number uint32) bool {
	g, err := l.openSegment(number, 0)
	if err != nil {
		return false
	}
	defer g.file.Close()
	sector := make([]byte, sectorSize)
	if g.length > 0 && g.read(sector, 0) != nil {
		return false
	}
	_, isHeader := parseHeader(sector, l.options.ID, placeOf(number, 0))
	return isHeader || isBlank(sector)
}

// disposeOfUnlisted makes the unlisted files spares up to a total length, and removes the others.
// It keeps those for later that it cannot open or remove.
func (l *Log) disposeOfUnlisted(wantedSpares int64) (failure error) {
	l.reserve.unlisted = slices.DeleteFunc(l.reserve.unlisted, func(number uint32) bool {
		if l.usage.spares < wantedSpares {
			switch err := l.erase(number); {
			case err == nil && l.returnSpare(number):
				return true
			case isDirectoryUnusable(err):
				return errors.Is(err, fs.ErrNotExist)
			case err != nil && !vfs.LacksSpace(err):
				failure = err
				return false
			}
		}
		err := l.options.FS.Remove(l.pathOf(segmentInfix, number))
		return err == nil || errors.Is(err, fs.ErrNotExist)
	})
	return failure
}

// erase durably overwrites an unlisted file with zeros.
func (l *Log) erase(number uint32) error {
	g, err := l.openSegment(number, 0)
	if err != nil {
		return err
	}
	if err = vfs.WriteZeros(g.file, 0, g.length); err == nil {
		err = g.file.Sync()
	}
	return errors.Join(err, g.file.Close())
}
