package seglog

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/disk/fault"
)

// loadChunkBytes lets a start read almost every segment with one call, and scan it twice in memory.
const loadChunkBytes = maxSegmentLimit + 1<<20

// loader is the state of a Load. It reads the segments from the last to the first, so it knows the
// kills before it meets their records.
type loader struct {
	*Log
	scanner *scanner
	// dead has the offsets of the killed records of each segment that is still to be read.
	dead map[uint32][]uint32
	// records has the offsets of the records of the current segment.
	records []uint32
	// pieces has those that no record has claimed, and waiting the live records whose pieces have
	// not all been found.
	pieces  map[pieceID]indexed
	waiting []entry
	// record is the one that is being passed on.
	record Record
	digest uint64
	// damage is the first that was found.
	damage error
}

// Load verifies the log, builds its index, and calls f with each live record, in no particular
// order. It writes nothing. If it returns an error, the caller must discard what it has received,
// and close the log.
func (l *Log) Load(f func(*Record) error) error {
	d := &loader{Log: l, scanner: l.newScanner(loadChunkBytes)}
	d.dead, d.pieces = make(map[uint32][]uint32), make(map[pieceID]indexed)
	for i, g := range slices.Backward(l.segments) {
		if i > 0 {
			l.segments[i-1].file.Prefetch(0, min(l.segments[i-1].end, loadChunkBytes))
		}
		if err := d.scan(g); err != nil {
			return err
		}
		if err := d.loadRecords(g, f); err != nil {
			return err
		}
		if err := d.loadWaiting(f); err != nil {
			return err
		}
	}
	if d.digest != l.header.digest {
		return cmp.Or(d.damage, fmt.Errorf("%w: the records do not have the digest of the last commit", fault.ErrDamaged))
	}
	if len(d.waiting) > 0 {
		return missingPiece(l.segment(d.waiting[0].at.segment()), &d.waiting[0])
	}
	if d.damage != nil {
		l.warn("no needed record is affected by %w", d.damage)
	}
	return nil
}

// firstOffset returns the offset in a segment before which nothing counts.
func (l *Log) firstOffset(g *segment) int64 {
	first := max(l.about.wiped, placeOf(g.number, 0))
	if l.header.cleaned.segment() == g.number {
		first = max(first, l.header.cleaned)
	}
	if first.segment() > g.number {
		return g.end
	}
	return min(first.offset(), g.end)
}

// scan collects the kills, the pieces and the offsets of the records of a segment.
func (d *loader) scan(g *segment) error {
	r, last := d.scanner.reset(g, d.firstOffset(g), g.end), entry{}
	needsSeal := g != d.tail() && (r.at < r.end || g.end == 0)
	d.records = d.records[:0]
	for e, ok := r.next(); ok; e, ok = r.next() {
		switch last = e; {
		case e.isRecord():
			d.records = append(d.records, uint32(e.at.offset()))
		case e.kind == kindKills:
			d.addKills(g, &e)
		case e.kind == kindPiece && e.keyBytes == pieceIDBytes:
			d.pieces[parsePieceID(e.key())] = d.indexedOf(&e)
		}
	}
	if r.damage == nil && needsSeal && last.kind != kindHeader {
		r.damage = g.damaged("it ends without a seal")
	}
	d.damage = cmp.Or(d.damage, r.damage)
	return r.err
}

func (d *loader) addKills(g *segment, e *entry) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for record := range e.kills() {
		if d.segment(record.segment()) != nil {
			d.dead[record.segment()] = append(d.dead[record.segment()], uint32(record.offset()))
			d.countKill(g, record, 1)
		}
	}
}

// loadRecords passes on the records of the scanned segment that no kill refers to.
func (d *loader) loadRecords(g *segment, f func(*Record) error) error {
	dead := d.dead[g.number]
	delete(d.dead, g.number)
	slices.Sort(dead)
	for _, offset := range d.records {
		for len(dead) > 0 && dead[0] < offset {
			dead = dead[1:]
		}
		if len(dead) > 0 && dead[0] == offset {
			continue
		}
		e, ok := d.scanner.entryAt(int64(offset))
		if !ok {
			return cmp.Or(d.scanner.err, g.damaged("the record at offset %d has changed during the start", offset))
		}
		d.digest ^= digestOf(e.at)
		if e.pieceCount > 0 {
			e.bytes = slices.Clone(e.bytes)
			d.waiting = append(d.waiting, e)
		} else if err := d.loadRecord(g, &e, f); err != nil {
			return err
		}
	}
	return nil
}

// loadWaiting passes on the waiting records whose pieces are complete. Those were usually in the
// scanned segment, and so are still in the page cache.
func (d *loader) loadWaiting(f func(*Record) error) (err error) {
	d.waiting = slices.DeleteFunc(d.waiting, func(e entry) bool {
		if err != nil || !d.hasPieces(e.pieces()) {
			return false
		}
		err = d.loadRecord(d.segment(e.at.segment()), &e, f)
		return true
	})
	return err
}

func (d *loader) hasPieces(p pieceRange) bool {
	for i := range p.count {
		if _, isFound := d.pieces[p.id(i)]; !isFound {
			return false
		}
	}
	return true
}

// loadRecord makes a record and its pieces live, and passes it on.
func (d *loader) loadRecord(g *segment, e *entry, f func(*Record) error) error {
	p := e.pieces()
	d.mu.Lock()
	d.addLive(g, d.indexedOf(e))
	d.countValue(p.count, 1)
	for i := range p.count {
		piece := d.pieces[p.id(i)]
		delete(d.pieces, p.id(i))
		d.addLive(d.segment(piece.segment), piece)
	}
	d.mu.Unlock()
	if err := d.decode(&d.record, g, e); err != nil {
		return err
	}
	return f(&d.record)
}

// Each calls f with each live record of a loaded log, in the order of the files, until f fails. f
// may read the log, but must not write it.
func (l *Log) Each(f func(*Record) error) error {
	var record Record
	r := l.newScanner(cleanChunkBytes)
	for _, g := range l.segments {
		r.reset(g, l.firstOffset(g), g.end)
		for remaining := g.live; remaining > 0; {
			e, ok := r.next()
			if !ok {
				return cmp.Or(r.err, r.damage, g.damaged("a live record is missing"))
			}
			if !e.isIndexed() || !l.index.has(l.indexedOf(&e)) {
				continue
			}
			remaining -= e.size()
			if !e.isRecord() {
				continue
			}
			if err := l.decode(&record, g, &e); err != nil {
				return err
			}
			if err := f(&record); err != nil {
				return err
			}
		}
	}
	return nil
}
