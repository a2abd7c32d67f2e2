package seglog

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// firstSegmentBytes is the length of the file of a new log. It grows later.
const firstSegmentBytes = 2 * blockSize

// Create makes a durable log without records, in the place of any first segment with the prefix.
// After a crash the log may be incomplete, so the caller must record that it exists only
// afterwards.
func Create(o Options, state []byte) error {
	l := newLog(o)
	g, err := l.openSegment(1, os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return l.adviseOnSpace(err, 0)
	}
	l.enlist(g)
	c := newCommit(l)
	defer c.release()
	c.about.state = state
	needed := roundUp(l.roomFor(0, state), blockSize)
	err = l.extendTail(max(needed, firstSegmentBytes), needed)
	if err == nil {
		err = l.write(c)
	}
	if err == nil {
		err = o.FS.SyncDir(l.dir())
	}
	return l.adviseOnSpace(errors.Join(err, l.Close()), 0)
}

// Open opens a log, and reads its last commit and its metadata. It writes nothing. Damage is no
// error: see Loss.
func Open(o Options) (*Log, error) {
	l := newLog(o)
	if err := l.open(); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

func (l *Log) open() error {
	numbers, spares, err := listFiles(l.options.FS, l.options.Prefix)
	if err != nil {
		return err
	}
	if err = l.openIntact(numbers); errors.Is(err, fault.ErrDamaged) {
		err = l.openRemains(numbers, err)
	}
	for _, number := range numbers {
		if l.segment(number) == nil {
			l.reserve.unlisted = append(l.reserve.unlisted, number)
		}
	}
	l.reserve.found = spares
	return err
}

// openIntact opens the segments of a log whose last commit and metadata are readable. Otherwise it
// returns fault.ErrDamaged.
func (l *Log) openIntact(numbers []uint32) error {
	if len(numbers) == 0 {
		return missing(l.options.Prefix + segmentInfix + "*")
	}
	last, err := l.openLast(numbers[len(numbers)-1])
	if err == nil {
		err = l.openEarlier(last[0])
	}
	for _, g := range last {
		l.enlist(g)
	}
	return err
}

// openLast reads the last header. It returns the segment that has it, and then the empty tail if
// that is another one. The caller must close them, even after an error.
func (l *Log) openLast(number uint32) (last []*segment, err error) {
	newest, err := l.openListed(number)
	if err != nil {
		return nil, err
	}
	h, hasRemains, err := l.recover(newest)
	l.header, last = h, []*segment{newest}
	switch {
	case err != nil:
		return last, err
	case h.isSeal:
		return last, missing(l.pathOf(segmentInfix, number+1))
	case h.at != 0:
		return last, nil
	case number == 1:
		return last, newest.damaged("it has no commit")
	}
	previous, err := l.openListed(number - 1)
	if err != nil {
		return last, err
	}
	l.header, _, err = l.recover(previous)
	switch last = []*segment{previous, newest}; {
	case err != nil:
		return last, err
	case l.header.isSeal && newest.length == 0:
		return last, newest.damaged("the file is truncated")
	case l.header.isSeal:
		return last, nil
	case l.header.at == 0 || hasRemains:
		return last, previous.damaged("it ends without a seal, but a later segment was written")
	}
	return last[:1], newest.file.Close() // a rotation was interrupted
}

// openEarlier reads the about entry, which is in last, and enlists the segments before that one.
func (l *Log) openEarlier(last *segment) error {
	r := l.newScanner(blockSize).reset(last, 0, last.end)
	e, ok := r.entryAt(min(int64(l.header.aboutOffset), last.end))
	if ok && e.kind == kindAbout {
		l.about, ok = parseAbout(e.body())
	}
	if r.err != nil {
		return r.err
	}
	if !ok || e.kind != kindAbout || slices.Max(l.about.segments) != last.number {
		return last.damaged("the metadata at offset %d is unreadable", l.header.aboutOffset)
	}
	return l.enlistAll(l.about.segments[:len(l.about.segments)-1])
}

// enlistAll opens and enlists segments, as far as they exist.
func (l *Log) enlistAll(numbers []uint32) error {
	for _, number := range numbers {
		g, err := l.openListed(number)
		if errors.Is(err, fault.ErrDamaged) {
			l.damage.missing = append(l.damage.missing, err)
			continue
		}
		if err != nil {
			return err
		}
		err = g.findEnd()
		l.enlist(g)
		if err != nil {
			return err
		}
	}
	return nil
}

// openListed opens a segment that must exist.
func (l *Log) openListed(number uint32) (*segment, error) {
	g, err := l.openSegment(number, 0)
	if errors.Is(err, fs.ErrNotExist) {
		err = missing(l.pathOf(segmentInfix, number))
	} else if vfs.IsUnreadable(err) {
		err = fmt.Errorf("%w: %w", fault.ErrDamaged, err)
	}
	return g, err
}

func missing(path string) error {
	return fmt.Errorf("%w: its segment %s is missing", fault.ErrDamaged, filepath.Base(path))
}

// Start makes what Load has found durable, and prepares the log for writes. Without a reserve, the
// log takes no more space than it needs at the moment, and may use all of it. Start returns any
// Loss: see Heal.
func (l *Log) Start(withReserve bool) error {
	if err := l.Loss(); err != nil {
		return err
	}
	if err := l.CheckPaths(); err != nil { // Load may have taken long
		return err
	}
	l.findSpares()
	if err := l.retry(l.rewriteEnd); err != nil {
		return l.adviseOnSpace(err, 0)
	}
	return l.beginWrites(withReserve)
}

// beginWrites completes Start and Heal.
func (l *Log) beginWrites(withReserve bool) error {
	l.lastCommit = nil
	l.mu.Lock()
	if l.segment(l.header.cleaned.segment()) == nil { // it may be missing
		l.header.cleaned = 0
	}
	l.isStarted, l.hasReserve = true, withReserve
	l.mu.Unlock()
	l.adoptUnlisted()
	if err := l.restoreReserve(); err != nil {
		return err
	}
	return l.adviseOnSpace(l.killOutdated(), 0)
}

// rewriteEnd writes the last commit and the zeros after it again. They may be only in the page
// cache, and after a failed sync of the last run, another sync would not write them. This also
// erases a torn commit, whose sectors must not combine with those of the next.
func (l *Log) rewriteEnd() error {
	g, tail := l.segment(l.header.at.segment()), l.tail()
	if err := g.rewrite(l.lastCommit, l.header.at.offset()); err != nil {
		return err
	}
	if err := vfs.WriteZeros(tail.file, tail.end, tail.length-tail.end); err != nil {
		return err
	}
	l.writer.zeroed = tail.length
	return tail.file.Sync()
}

// rewrite writes sectors that were read from a segment again, and syncs it. It omits those that
// were unreadable.
func (g *segment) rewrite(b []byte, at int64) error {
	for len(b) > 0 {
		n := 0
		for n < len(b) && (g.damage.Load() == nil || !vfs.IsFiller(b[n:])) {
			n += sectorSize
		}
		if _, err := g.file.WriteAt(b[:n], at); err != nil {
			return err
		}
		n = min(n+sectorSize, len(b))
		b, at = b[n:], at+int64(n)
	}
	return g.file.Sync()
}
