package seglog

import (
	"cmp"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

const (
	// A step of the cleaner moves about maxMovedBytes at most, and examines maxExaminedBytes. That
	// bounds how long a batch waits for one.
	maxMovedBytes, maxExaminedBytes = 512 << 10, 2 << 20
	cleanChunkBytes                 = 512 << 10
	// cleaningRate is how many bytes the cleaner frees for each byte of a batch while it is due.
	cleaningRate = 2
	// minGarbageDivisor is the ratio of a segment to the least garbage for which it is cleaned
	// before space runs out.
	minGarbageDivisor = 32
)

// urgency is why the cleaner runs.
type urgency bool

const isDue, isUrgent urgency = false, true

// cleaner is the state of the cleaner apart from header.cleaned.
type cleaner struct {
	// scanner is that of the last step, if it has not finished its segment.
	scanner *scanner
	// debt is how many bytes it must free before the next batch.
	debt int64
	// steps counts its commits.
	steps uint64
}

// roomToFinish returns the room that the cleaner needs to finish the segment that it has begun.
func (l *Log) roomToFinish() int64 {
	if g := l.segment(l.header.cleaned.segment()); g != nil {
		return g.needed() + l.cleaningOverhead(g)
	}
	return 0
}

// isCleaningDue reports whether the sealed segments have more garbage than half of the live bytes,
// or than the file system has space.
func (l *Log) isCleaningDue() bool {
	u := &l.usage
	garbage := u.end - u.live - u.kills*killBytes - l.tail().garbage()
	return garbage > l.segmentLimit()+min(u.live/2, l.obtainable())
}

// cleaningOverhead bounds the garbage that cleaning a segment creates.
func (l *Log) cleaningOverhead(g *segment) int64 {
	return overheadOf(g.needed(), l.about.maxNextBytes(nil))
}

// overheadOf bounds the headers, the padding, the about entries and the seal that are written to
// move some bytes.
func overheadOf(moved, aboutBytes int64) int64 {
	return 3*aboutBytes + 6*sectorSize + moved/(maxMovedBytes/(2*sectorSize))
}

// residue estimates the most space that the cleaner cannot free: in each segment, the garbage that
// is not worth cleaning, and the rest of the last block. It assumes full segments instead of
// counting the present ones, so that it does not depend on the history. It adds half of the garbage
// for the kills of that garbage, and for segments that are not full.
func (l *Log) residue() int64 {
	limit := l.segmentLimit()
	perSegment := func(segments int64) int64 {
		return overheadOf(limit, typicalAboutBytes(segments, l.about.state))*3/2 + blockSize/2
	}
	// The residue itself needs further segments.
	segments := l.usage.live / max(limit-perSegment(l.usage.live/limit), limit/2)
	return segments * perSegment(segments)
}

// nextSource returns the segment for the next step, or nil. That is one without anything to move,
// or else the one that is begun, or else the one with the highest share of garbage.
func (l *Log) nextSource(u urgency) (best *segment) {
	if u == isDue && !l.isCleaningDue() && l.header.cleaned == 0 {
		return nil
	}
	share := func(g *segment) float64 { return float64(g.garbage()) / float64(g.end) }
	for _, g := range l.sealed() {
		overhead := l.cleaningOverhead(g)
		switch {
		case g.needed() == 0:
			return g
		case g.garbage() <= overhead, g.needed()+overhead > l.free():
		case u == isDue && g.garbage() < g.end/minGarbageDivisor:
		case best == nil || share(g) > share(best):
			best = g
		}
	}
	return cmp.Or(l.segment(l.header.cleaned.segment()), best)
}

// keepPace cleans in proportion to the size of a batch, so that no batch waits for long.
func (l *Log) keepPace(size int64) error {
	c := &l.cleaner
	if !l.isCleaningDue() {
		c.debt = 0
		return nil
	}
	for c.debt += cleaningRate * (size + sectorSize); c.debt > 0; {
		freed, err := l.cleanStep(isDue)
		if freed == 0 {
			c.debt = 0
			return err
		}
		c.debt -= freed
	}
	return nil
}

// NeedsReclaim reports whether Reclaim has work. It may be called concurrently with any method.
func (l *Log) NeedsReclaim() bool {
	l.measure()
	l.mu.RLock()
	defer l.mu.RUnlock()
	if !l.isStarted {
		return false
	}
	lacksReserve := l.isRefused.Load() || l.isReleased.Load() || l.lacksSpares.Load()
	return l.checkIdle() || lacksReserve || l.needsRepair() || l.nextSource(isDue) != nil
}

// Reclaim restores the reserve, and runs a step of a repair or of the cleaner if one is due. It
// reports whether it has run one, and should be called again.
func (l *Log) Reclaim() (hasCleaned bool, err error) {
	if err := l.restoreReserve(); err != nil {
		return false, err
	}
	if hasRepaired, err := l.repairStep(); hasRepaired || err != nil {
		return hasRepaired, l.adviseOnSpace(err, 0)
	}
	freed, err := l.cleanStep(isDue)
	if freed == 0 && err == nil {
		err = l.settleIfDue()
	}
	return freed > 0, l.adviseOnSpace(err, 0)
}

// cleanStep is cleanPart for the next source.
func (l *Log) cleanStep(u urgency) (freed int64, err error) { return l.cleanPart(l.nextSource(u)) }

// cleanPart moves a part of a segment, which may be nil, to the tail, and retires the segment after
// its last part. It returns the share of the segment's garbage in that part, or 0 if it has done
// nothing.
func (l *Log) cleanPart(g *segment) (freed int64, err error) {
	if g == nil {
		return 0, nil
	}
	c := newCommit(l)
	defer c.release()
	from := l.firstOffset(g)
	share := 1 - float64(g.needed())/float64(max(g.end-from, g.needed(), 1))
	to, err := l.collect(c, g, from)
	if err != nil {
		return 0, err
	}
	c.header.mayLackKills = l.isRepairingAfter(c)
	if err := l.fit(l.roomFor(c.size(), nil)); vfs.LacksSpace(err) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	if c.retiresSource {
		l.offerFrom(g)
	}
	if err := l.write(c); err != nil {
		return 0, err
	}
	l.cleaner.steps++
	l.warnOfLost(c)
	if c.retiresSource {
		l.unlist(g)
	}
	return max(int64(share*float64(to-from)), (to-from)/minGarbageDivisor, 1), l.restoreReserveIfDue()
}

// collect adds what is needed of a segment to a commit, from an offset on, as much as a step may
// move. It returns the offset at which the next step continues.
func (l *Log) collect(c *commit, g *segment, from int64) (to int64, err error) {
	c.source = g
	if g.needed() > 0 && from < g.end {
		to, remaining, err := l.collectEntries(c, g, from)
		// In a damaged segment, the scan may have found other kills than those that were counted.
		if remaining > 0 || err != nil || g.damage.Load() != nil {
			c.header.cleaned = placeOf(g.number, to)
			return to, err
		}
	} else if err := l.abandon(c, g); err != nil {
		return from, err
	}
	c.retiresSource, c.hasAbout = true, true
	if c.header.cleaned.segment() == g.number {
		c.header.cleaned = 0
	}
	l.cleaner.scanner = nil
	return g.end, nil
}

// collectEntries is collect for a segment with something to move. It also returns what remains.
func (l *Log) collectEntries(c *commit, g *segment, from int64) (to, remaining int64, err error) {
	r := l.cleaner.scanner
	if r == nil || r.segment != g {
		r = l.newScanner(cleanChunkBytes).reset(g, from, g.end)
		l.cleaner.scanner = r
	}
	r.at, remaining = from, g.needed()
	budget := min(maxMovedBytes, l.segmentLimit()/2)
	for to = from; remaining > 0 && to-from < maxExaminedBytes; to = r.at {
		e, ok := r.next()
		if !ok && r.err == nil {
			g.mark(cmp.Or(r.damage, g.damaged("it lacks needed entries after offset %d", from)))
			return g.end, remaining, nil
		}
		if !ok {
			return to, remaining, r.err
		}
		record := l.indexedOf(&e)
		isLive := e.isIndexed() && l.index.has(record)
		if !isLive && e.kind != kindKills {
			continue
		}
		// Fill the tail, so that little of it stays unused, but always move something.
		if size := c.size() + 2*maxPrefixBytes + e.size(); remaining < g.needed() && (size > budget || l.overflowsTail(c, size)) {
			break
		}
		if isLive {
			l.verifyValue(g, &e) // the scrubber may not have reached it
			c.addMoved(&e, record)
			remaining -= e.size()
			continue
		}
		for killed := range e.kills() {
			if l.needsKill(g, killed) {
				c.kills, remaining = append(c.kills, killed), remaining-killBytes
			}
		}
	}
	g.mark(r.damage)
	return to, remaining, nil
}

// overflowsTail reports whether a commit that fits into the tail would not at a larger size.
func (l *Log) overflowsTail(c *commit, size int64) bool {
	return l.roomFor(size, nil) > l.tailRoom() && l.roomFor(c.size(), nil) <= l.tailRoom()
}
