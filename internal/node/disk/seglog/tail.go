package seglog

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"syscall"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

const (
	// maxSegmentBytes bounds a tail that cannot be rotated, and so a commit.
	maxSegmentBytes = math.MaxInt32 + 1 - blockSize
	// The first sync of an allocated block also commits metadata of the file system, which is slow.
	// So while commits are shorter than smallCommitBytes on average, the log writes zeros ahead.
	smallCommitBytes, zerosAheadBytes = 16 << 10, 256 << 10
)

// writer is the state of the writes to the tail.
type writer struct {
	// zeroed is the offset up to which the tail has been written.
	zeroed int64
	// meanBytes is the moving average of the length of a commit.
	meanBytes int64
	// cannotRotate reports that the last rotation has failed, and that this was logged.
	cannotRotate bool
	// failure is the error of a commit that may be in the tail in part, or nil.
	failure error
}

// write appends a commit to the tail, which must have room for it, and applies it.
func (l *Log) write(c *commit) error {
	g, w := l.tail(), &l.writer
	c.header.digest = l.header.digest ^ l.takeRestored(c.endsLoss)
	c.finish(l.segments)
	end, zeros := c.header.end(), int64(0)
	w.meanBytes += (int64(len(c.bytes)) - w.meanBytes) / 8
	if end > w.zeroed && w.meanBytes < smallCommitBytes && !c.header.isSeal {
		zeros = min(zerosAheadBytes, g.length-end)
	}
	err := l.retry(func() error {
		if _, err := g.file.WriteAt(c.bytes, g.end); err != nil {
			return err
		}
		if err := vfs.WriteZeros(g.file, end, zeros); err != nil {
			return err
		}
		return g.file.Sync()
	})
	if err != nil {
		w.failure = err
		return err
	}
	if err := g.checkWitness(g.witness); err != nil { // that of the previous commit
		return err
	}
	w.zeroed = max(w.zeroed, end+zeros)
	l.apply(c)
	return nil
}

// roomFor returns the room that a commit needs in the tail, if its records and kills have a size.
// That includes the seal.
func (l *Log) roomFor(size int64, state []byte) int64 {
	return roundUp(headerBytes+size+l.about.maxNextBytes(state), sectorSize) + sectorSize
}

// tailRoom returns the bytes that the tail has left.
func (l *Log) tailRoom() int64 { return l.tail().length - l.tail().end }

// fit makes sure that the tail has room, by extending or rotating it. Its callers try again if it
// lacks space, but no other commit may follow a failed one: only a start erases the remains.
func (l *Log) fit(room int64) error {
	if l.writer.failure != nil || room <= l.tailRoom() {
		return l.writer.failure
	}
	g, limit := l.tail(), l.segmentLimit()
	needed := roundUp(g.end+room, blockSize)
	if g.end == 0 {
		return l.releasingReserve(func() error { return l.extendTail(max(needed, limit), needed) })
	}
	if needed <= limit {
		if err := l.extendTail(limit, needed); !vfs.LacksSpace(err) {
			return err
		}
	}
	next, err := l.prepareNext(roundUp(room, blockSize))
	switch {
	case err == nil:
		return l.rotate(next)
	case !vfs.LacksSpace(err) && !isDirectoryUnusable(err):
		return err
	case needed > maxSegmentBytes:
		return fmt.Errorf("cannot create a segment: %v", err) // not wrapped: ErrMissing promises a write
	case isDirectoryUnusable(err) && !errors.Is(err, fault.ErrMissing) && !l.writer.cannotRotate:
		l.writer.cannotRotate = true
		l.warn("cannot create a segment, so the last one grows: %w", err)
	}
	return l.releasingReserve(func() error { return l.extendTail(min(needed+limit/4, maxSegmentBytes), needed) })
}

// isDirectoryUnusable reports whether an operation on a path has failed for a reason that does not
// affect the open files.
func isDirectoryUnusable(err error) bool {
	for _, target := range []error{fault.ErrMissing, fs.ErrNotExist, syscall.ENOTDIR} {
		if errors.Is(err, target) {
			return true
		}
	}
	return vfs.LacksPermission(err) || vfs.LacksDescriptors(err)
}

// extendTail durably extends the tail to a wanted length, or at least to a needed one. The next
// header has that length, so a truncated file differs from a torn commit.
func (l *Log) extendTail(wanted, needed int64) error {
	g := l.tail()
	if needed > maxSegmentBytes {
		return fmt.Errorf("cannot commit a batch of more than %d bytes", int64(maxSegmentBytes))
	}
	length, err := l.extend(g.file, g.length, roundUp(wanted, blockSize), needed)
	if err == nil {
		err = g.file.Sync()
	}
	if err == nil {
		l.setLength(g, length)
	}
	return err
}

// prepareNext returns the next segment, with a durable file that has room. After an error, the file
// is a spare again if that is possible.
func (l *Log) prepareNext(room int64) (*segment, error) {
	if err := l.checkTail(); err != nil {
		return nil, err
	}
	number := l.tail().number + 1
	if err := l.takeSpare(number); err != nil {
		return nil, err
	}
	g, err := l.openSegment(number, os.O_CREATE)
	if err != nil {
		l.returnSpare(number)
		return nil, err
	}
	if g.length < room {
		err = l.releasingReserve(func() (err error) {
			g.length, err = l.extend(g.file, g.length, max(room, l.segmentLimit()), room)
			return err
		})
	}
	if err == nil {
		err = g.file.Sync()
	}
	if err == nil {
		err = l.options.FS.SyncDir(l.dir())
	}
	if err != nil {
		_ = g.file.Close() // nothing was written
		l.returnSpare(number)
		return nil, err
	}
	return g, nil
}

// rotate seals the tail, and continues in the next segment.
func (l *Log) rotate(next *segment) error {
	c := newCommit(l)
	defer c.release()
	c.header.isSeal = true
	if err := l.write(c); err != nil {
		return errors.Join(err, next.file.Close())
	}
	l.enlist(next)
	l.writer.zeroed, l.writer.cannotRotate, l.reserve.isDue = 0, false, true
	return nil
}
