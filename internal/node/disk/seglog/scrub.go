package seglog

import (
	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// A scrub verifies the log from its beginning to where it ended when the scrub began. What the
// cleaner moves beyond that end, the cleaner verifies. The value of a dead record is never read
// again, and is not verified.

// A step of a scrub reads about scrubStepBytes, in chunks of scrubChunkBytes.
const scrubStepBytes, scrubChunkBytes = 1 << 20, 256 << 10

// ScrubRange is the part of the log that a scrub has not verified yet. It outlasts restarts.
type ScrubRange struct{ From, To uint64 }

// IsEmpty reports whether the scrub is complete.
func (s ScrubRange) IsEmpty() bool { return s.From >= s.To }

// BeginScrub returns the range of a new scrub, and the number of the damaged places that are known
// and unrepaired. TakeDamage returns the values among those again. The methods of a scrub may be
// called concurrently with any other of a started log.
func (l *Log) BeginScrub() (_ ScrubRange, unrepaired int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.repeatValues()
	for _, g := range l.segments {
		if g.damage.Load() != nil {
			unrepaired++
		}
	}
	return ScrubRange{To: uint64(l.header.at) + uint64(l.header.length)}, unrepaired + len(l.damage.values)
}

// scrubPart is the part of a ScrubRange in one segment.
type scrubPart struct {
	segment  *segment
	from, to int64
	// needsSeal reports that the part ends with a seal. length is the least length of the file.
	needsSeal bool
	length    int64
}

// partsOf returns the parts of a range.
func (l *Log) partsOf(s ScrubRange) (parts []scrubPart) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, g := range l.segments {
		start := placeOf(g.number, 0)
		from, to := max(start+place(l.firstOffset(g)), place(s.From)), min(start+place(g.end), place(s.To))
		if from >= to {
			continue
		}
		p := scrubPart{segment: g, from: from.offset(), to: to.offset(), length: g.length}
		if g != l.tail() { // it may be trimmed at any time
			p.needsSeal, p.length = p.to == g.end && !g.isCondemned.Load(), g.end
		}
		parts = append(parts, p)
	}
	return parts
}

// Unscrubbed returns the bytes in a range. It does no I/O.
func (l *Log) Unscrubbed(s ScrubRange) (bytes int64) {
	for _, p := range l.partsOf(s) {
		bytes += p.to - p.from
	}
	return bytes
}

// Scrub verifies the beginning of a range on the device. It returns the rest of the range, and the
// bytes that it has verified.
func (l *Log) Scrub(s ScrubRange) (rest ScrubRange, verified int64, err error) {
	parts := l.partsOf(s)
	for len(parts) > 0 && verified < scrubStepBytes {
		p := &parts[0]
		at, err := l.scrubPart(p, scrubStepBytes-verified)
		if err != nil && l.lookUp(p.segment.number) != nil { // the cleaner may have retired it
			return s, verified, err
		}
		s.From, verified = uint64(placeOf(p.segment.number, at)), verified+at-p.from
		if at < p.to && err == nil {
			break
		}
		parts = parts[1:]
	}
	if l.isClosed() {
		return s, verified, fault.ErrClosed
	}
	if len(parts) == 0 {
		s.From = s.To
	}
	return s, verified, nil
}

// scrubPart verifies about a number of bytes of a part, and returns the offset after them.
func (l *Log) scrubPart(p *scrubPart, bytes int64) (at int64, err error) {
	g := p.segment
	l.markIfMisplaced(g) // the reads of the open file would succeed
	g.file.Evict(p.from, min(bytes+scrubChunkBytes, p.to-p.from))
	r := l.newScanner(scrubChunkBytes).reset(g, p.from, p.to)
	for e, ok := r.next(); ok; e, ok = r.next() {
		l.verifyValue(g, &e)
		if r.at-p.from >= bytes {
			break
		}
	}
	if r.at == p.to && p.needsSeal {
		r.checkSeal()
	}
	g.mark(r.damage)
	if r.at < p.to || r.err != nil {
		return r.at, r.err
	}
	return r.at, l.checkLength(g, p.length)
}

// checkLength marks a segment whose file is shorter than a length that it had, and still needs.
func (l *Log) checkLength(g *segment, length int64) error {
	info, err := g.file.Stat()
	if vfs.IsUnreadable(err) {
		g.mark(g.damaged("%v", err))
		return nil
	}
	if err != nil || info.Size >= length {
		return err
	}
	l.mu.RLock()
	isNeeded := info.Size < g.end || len(l.segments) > 0 && g == l.tail()
	l.mu.RUnlock()
	if isNeeded {
		g.mark(g.damaged("it has %d bytes, expected %d", info.Size, length))
	}
	return nil
}
