package vfs

import (
	"bytes"
	"errors"
	"io"
)

// unreadableSector stands for a sector that cannot be read. It is not zero, because a blank sector
// is evidence of a torn write.
var unreadableSector = bytes.Repeat([]byte{0xee}, SectorSize)

const (
	// pageSize is the unit in which a failed read is first repeated.
	pageSize = 4096
	// maxFailures is the number of consecutive unreadable sectors after which ReadAround omits ever
	// longer ranges. Each failed read of a dead device can take seconds.
	maxFailures = 32
)

// IsUnreadable reports whether a call has failed because the device or the file system cannot
// return what was stored.
func IsUnreadable(err error) bool { return isAny(err, deviceErrors) || isAny(err, fileSystemErrors) }

// ReadAround fills b from an offset, also if sectors are unreadable or beyond the end of the file.
// Those get the content for which IsFiller is true, and damage is then the first error of a read.
// It is that even if a repetition has succeeded. err is any other error.
func ReadAround(f io.ReaderAt, b []byte, at int64) (damage, err error) {
	n, err := f.ReadAt(b, at)
	switch {
	case errors.Is(err, io.EOF):
		fill(b[n:])
		return err, nil
	case IsUnreadable(err):
		return err, readInUnits(f, b, at)
	}
	return nil, err
}

// readInUnits reads page by page, and the sectors of a failed page one by one.
func readInUnits(f io.ReaderAt, b []byte, at int64) error {
	failures, omitted := 0, int64(0)
	for unit := int64(pageSize); len(b) > 0; {
		n := min(unit-at%unit, int64(len(b)))
		_, err := f.ReadAt(b[:n], at)
		switch {
		case err == nil:
			failures, omitted = 0, 0
		case !IsUnreadable(err) && !errors.Is(err, io.EOF):
			return err
		case unit > SectorSize:
			unit = SectorSize
			continue
		default:
			failures++
			if failures >= maxFailures {
				omitted = max(2*omitted, pageSize)
			}
			n = min(n+omitted, int64(len(b)))
			fill(b[:n])
		}
		b, at = b[n:], at+n
		if at%pageSize == 0 {
			unit = pageSize
		}
	}
	return nil
}

func fill(b []byte) {
	for len(b) > 0 {
		b = b[copy(b, unreadableSector):]
	}
}

// IsFiller reports whether b begins with what ReadAround returns for an unreadable sector.
func IsFiller(b []byte) bool { return bytes.HasPrefix(b, unreadableSector) }
