package seglog

import (
	"cmp"
	"errors"
	"os"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// A log has a loss if a start cannot prove that it has found exactly the live records and the last
// state. It then yields what is readable, and changes no file until Heal.

// unknownRecords stands for the records of a loss among the owed ones. No record has this place.
const unknownRecords place = 1

// Loss returns the damage because of which records or the state may be missing or outdated, or nil.
// Open finds some losses, and Load all. It may be called concurrently with any method.
func (l *Log) Loss() error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.damage.loss
}

// SetLoss records a loss, unless there is one. The log must be loaded, and not started.
func (l *Log) SetLoss(cause error) {
	l.mu.Lock()
	l.damage.loss = cmp.Or(l.damage.loss, cause)
	l.mu.Unlock()
	l.measureSpares()
}

// measureSpares lets Space count the spare files of a log that is not started.
func (l *Log) measureSpares() {
	length := int64(0)
	for _, number := range l.reserve.found {
		if info, err := l.options.FS.Stat(l.pathOf(spareInfix, number)); err == nil {
			length += info.Size
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.usage.spares = length
}

// openRemains opens a log whose last commit or metadata is damaged. Its segments are those of the
// last readable about entry and all later files, each with everything that was written to it.
func (l *Log) openRemains(numbers []uint32, cause error) error {
	if err := l.Close(); err != nil {
		return err
	}
	l.segments, l.usage, l.header, l.about = []*segment{}, usage{}, header{}, about{}
	l.damage.loss, l.damage.missing = cause, nil
	later := len(numbers)
	for ; later > 0 && l.about.segments == nil; later-- {
		if err := l.readMetadata(numbers[later-1]); err != nil {
			return err
		}
	}
	all := slices.Concat(l.about.segments, numbers[later:])
	slices.Sort(all)
	return l.enlistAll(slices.Compact(all))
}

// readMetadata takes the last about entry of a segment, and its last header if the log has none.
func (l *Log) readMetadata(number uint32) error {
	g, err := l.openSegment(number, 0)
	if vfs.IsUnreadable(err) {
		return nil
	} else if err != nil {
		return err
	}
	err = g.findEnd()
	if err == nil && l.header.at == 0 {
		l.header, _, err = l.lastHeader(g, g.end)
	}
	r := l.newScanner(cleanChunkBytes).reset(g, 0, g.end)
	for e, ok := r.next(); ok; e, ok = r.next() {
		if e.kind != kindAbout {
			continue
		}
		if a, ok := parseAbout(e.body()); ok && slices.Max(a.segments) == number {
			l.about = a
		}
	}
	return errors.Join(err, r.err, g.file.Close())
}

// Heal is Start for a log with a loss. Each later start finds a loss too, until a batch with
// EndsLoss is durable.
//
// The log continues in a new segment, and omits one number before it. While that segment has no
// commit, its predecessor is therefore missing. Its commits owe a part of their digest.
func (l *Log) Heal() error {
	l.setSpares(nil)
	l.findSpares()
	var next *segment
	open := func() (err error) {
		next, err = l.openAfterGap()
		return err
	}
	if err := l.waitAfter(open(), 0, open); err != nil {
		return l.adviseOnSpace(err, 0)
	}
	l.enlist(next)
	if sealed := l.sealed(); len(sealed) > 0 {
		if err := l.closeFormerTail(sealed[len(sealed)-1]); err != nil {
			return l.adviseOnSpace(err, 0)
		}
	}
	digest := digestOf(unknownRecords)
	for r := range l.index.all {
		digest ^= item{indexed: r}.digest()
	}
	l.mu.Lock()
	l.header.digest, l.damage.owed[unknownRecords] = digest, struct{}{}
	l.mu.Unlock()
	return l.beginWrites(true)
}

// openAfterGap returns the durable file of the segment in which Heal continues.
func (l *Log) openAfterGap() (*segment, error) {
	numbers, _, err := listFiles(l.options.FS, l.options.Prefix)
	if err != nil {
		return nil, err
	}
	number := slices.Max(slices.Concat(numbers, l.about.segments, []uint32{0})) + 2
	if err := l.takeSpare(number); err != nil {
		return nil, err
	}
	g, err := l.openSegment(number, os.O_CREATE)
	if err != nil {
		l.returnSpare(number)
		return nil, err
	}
	if err := errors.Join(g.file.Sync(), l.options.FS.SyncDir(l.dir())); err != nil {
		return nil, errors.Join(err, g.file.Close())
	}
	return g, nil
}

// closeFormerTail makes what Load has read of the last segment durable, and erases any torn commit
// after it, which a later start would read. The segment has no seal, so it must be retired.
func (l *Log) closeFormerTail(g *segment) error {
	g.isCondemned.Store(true)
	written := segment{number: g.number, path: g.path, file: g.file, log: l, length: g.length}
	if err := written.findEnd(); err != nil {
		return err
	}
	return l.retry(func() error {
		if err := vfs.WriteZeros(g.file, g.end, written.end-g.end); err != nil {
			return err
		}
		return g.file.Sync()
	})
}

// killOutdated kills the records that Load has rejected, in commits that fit into any reserve.
func (l *Log) killOutdated() error {
	count := int(min(maxMovedBytes, l.segmentLimit()/4) / killBytes)
	for some := range slices.Chunk(l.outdated, count) {
		if err := l.awaitRoom(demand{size: maxKillsBytes(len(some))}, nil); err != nil {
			return err
		}
		c := newCommit(l)
		c.kills = append(c.kills, some...)
		err := l.write(c)
		c.release()
		if err != nil {
			return err
		}
	}
	l.outdated = nil
	return nil
}

// FindID returns the ID in the last intact header of the segments with a prefix, or 0 if they have
// none. It ignores Options.ID.
func FindID(o Options) (id uint64, err error) {
	o.IsReadOnly = true
	l := newLog(o)
	numbers, _, err := listFiles(o.FS, o.Prefix)
	for i := len(numbers) - 1; i >= 0 && id == 0 && err == nil; i-- {
		g, openErr := l.openSegment(numbers[i], 0)
		if openErr != nil {
			continue // Open reports it
		}
		_, err = g.lastSector(g.length, func(at int64, sector []byte) bool {
			h, ok := parseAnyHeader(sector, placeOf(g.number, at))
			if ok {
				id = h.id
			}
			return ok
		})
		err = errors.Join(err, g.file.Close())
	}
	return id, err
}
