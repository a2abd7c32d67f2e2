package seglog

import (
	"errors"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// A running log repairs all damage but that of values in one way: the cleaner retires the segment.
// That moves what is readable, writes the about entry again, and removes the damaged garbage.

// needsRepair reports whether a segment is condemned. It is called with mu held, or by the writer.
func (l *Log) needsRepair() bool {
	return slices.ContainsFunc(l.segments, func(g *segment) bool { return g.isCondemned.Load() })
}

// DamagedSegments returns the number of segments that are not retired yet because of damage. Lost
// records count as one more until they are restored. It may be called concurrently with any method.
func (l *Log) DamagedSegments() (count int) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, g := range l.segments {
		if g.isCondemned.Load() {
			count++
		}
	}
	if len(l.damage.owed) > len(l.damage.restored) {
		count++
	}
	return count
}

// isRepairingAfter reports whether a segment is condemned after a commit of the cleaner.
func (l *Log) isRepairingAfter(c *commit) bool {
	remains := func(g *segment) bool { return g != c.source || !c.retiresSource || g.kills > int64(len(c.kills)) }
	return slices.ContainsFunc(l.segments, func(g *segment) bool { return g.isCondemned.Load() && remains(g) })
}

// repairStep does a step toward the retirement of a condemned segment, and reports whether it has.
func (l *Log) repairStep() (hasRepaired bool, err error) {
	if !l.needsRepair() {
		return false, nil
	}
	g := l.repairSource()
	if g == l.tail() {
		return l.leaveTail()
	}
	freed, err := l.cleanPart(g)
	return freed > 0, err
}

// repairSource returns the segment for the next step of a repair, or nil. The cleaner must finish
// what it has begun, so it begins only what has room. Otherwise it first frees any garbage.
func (l *Log) repairSource() *segment {
	if begun := l.segment(l.header.cleaned.segment()); begun != nil {
		return begun
	}
	for _, g := range slices.Backward(l.segments) { // nothing should move into a damaged tail
		room := l.free() - l.usage.slack
		if g != l.tail() {
			room += l.tailRoom()
		}
		if g.isCondemned.Load() && g.needed()+l.cleaningOverhead(g) <= room {
			return g
		}
	}
	return l.nextSource(isUrgent)
}

// leaveTail rotates the tail, and reports whether it could.
func (l *Log) leaveTail() (hasRotated bool, err error) {
	if l.writer.failure != nil {
		return false, l.writer.failure
	}
	if l.tail().end == 0 { // a seal with the about entry could be torn
		return l.commitNothing()
	}
	next, err := l.prepareNext(roundUp(l.roomFor(0, nil), blockSize))
	if vfs.LacksSpace(err) || isDirectoryUnusable(err) {
		return false, nil
	}
	if err == nil {
		err = l.rotate(next)
	}
	return err == nil, err
}

// abandon makes a commit remove what the index still has in a segment that the cleaner has scanned
// to its end. That needs no kills, because the commit retires the segment.
func (l *Log) abandon(c *commit, g *segment) error {
	if g.live == 0 {
		return nil
	}
	var r reader
	for lost := range l.index.all {
		if lost.segment != g.number {
			continue
		}
		pieces, err := l.piecesOf(&r, lost.place())
		if err != nil {
			return err
		}
		c.removed = append(c.removed, item{indexed: lost, isLost: true})
		for _, piece := range pieces {
			if piece.segment != g.number {
				c.removed = append(c.removed, item{indexed: piece})
			}
		}
	}
	return nil
}

// Probe writes and syncs without changing what is stored, and checks the files. It blocks and fails
// where Commit would. It also retires the segments whose files were removed or replaced, if the
// directory is in place.
func (l *Log) Probe() error {
	if err := l.touch(); err != nil {
		return l.adviseOnSpace(err, 0)
	}
	l.paths = pathCheck{}
	if err := l.confirm(); !errors.Is(err, fault.ErrMissing) || !l.isAnchored() {
		return err
	}
	if err := l.retireMisplaced(); err != nil {
		return l.adviseOnSpace(err, 0)
	}
	return l.confirm()
}

// touch writes the sector of the last header again, or an empty commit if that header is damaged. A
// sync without a write may not reach the device.
func (l *Log) touch() error {
	g, at, sector := l.segment(l.header.at.segment()), l.header.at, make([]byte, sectorSize)
	if err := g.read(sector, at.offset()); err != nil {
		return err
	}
	if _, isIntact := parseHeader(sector, l.options.ID, at); isIntact {
		return l.retry(func() error { return g.rewrite(sector, at.offset()) })
	}
	g.mark(g.damaged("checksum mismatch at offset %d", at.offset()))
	_, err := l.commitNothing()
	return err
}

// retireMisplaced moves the content of the segments whose paths no longer lead to their files, as
// far as there is room. The files are still open.
func (l *Log) retireMisplaced() error {
	for _, g := range l.segments {
		l.markIfMisplaced(g)
	}
	for slices.ContainsFunc(l.segments, func(g *segment) bool { return g.isMisplaced.Load() }) {
		if err := l.restoreReserve(); err != nil {
			return err
		}
		if hasRepaired, err := l.repairStep(); !hasRepaired {
			return err
		}
	}
	return nil
}

// markIfMisplaced marks a segment whose path no longer leads to its file, if the directory is in
// place. It may be called concurrently with any method.
func (l *Log) markIfMisplaced(g *segment) {
	if _, err := CheckPath(l.options.FS, g.path, g.identity); errors.Is(err, fault.ErrMissing) && l.isAnchored() {
		g.isMisplaced.Store(true)
		g.mark(g.damaged("%v", err))
	}
}
