package seglog

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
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
	// firstDamage is nil until any is found. Kills may then be missing, so names are compared.
	firstDamage error
	// unusable is the damage of the first record that the owner has rejected.
	unusable error
}

// ErrUnusable is what the function of Load returns for a record that is of no use without its
// damaged value. The record then counts as lost.
var ErrUnusable = fmt.Errorf("%w: a record lacks its value", fault.ErrDamaged)

// Load verifies the log, builds its index, and calls f with each live record, in no particular
// order. It writes nothing. If it returns an error, the caller must discard what it has received,
// and close the log.
//
// Damage is no error. If it has cost a record or revived one, Loss reports that afterwards. Of the
// records with one name, f gets the latest. It gets others before that one only if kills have
// vanished without a trace.
func (l *Log) Load(f func(*Record) error) error {
	d := l.newLoader(cmp.Or(l.damage.loss, cmp.Or(l.damage.missing...)))
	if err := d.load(f); err != nil {
		return err
	}
	if d.digest != l.header.digest && d.hasTwins() {
		l.mu.Lock()
		l.forgetRecords()
		l.mu.Unlock()
		d = l.newLoader(d.cause())
		if err := d.load(f); err != nil {
			return err
		}
	}
	if d.digest != l.header.digest || l.damage.loss != nil {
		l.SetLoss(d.cause())
	}
	d.reportDamage()
	return nil
}

func (l *Log) newLoader(damage error) *loader {
	l.outdated = nil
	d := &loader{Log: l, scanner: l.newScanner(loadChunkBytes), firstDamage: damage}
	d.dead, d.pieces = make(map[uint32][]uint32), make(map[pieceID]indexed)
	return d
}

func (d *loader) load(f func(*Record) error) error {
	for i, g := range slices.Backward(d.segments) {
		if i > 0 {
			d.segments[i-1].file.Prefetch(0, min(d.segments[i-1].end, loadChunkBytes))
		}
		if err := d.scan(g); err != nil {
			return err
		}
		if err := d.loadRecords(g, f); err != nil {
			return err
		}
		if err := d.loadWaiting(f, i == 0); err != nil {
			return err
		}
	}
	return nil
}

// cause returns the damage that explains a wrong digest.
func (d *loader) cause() error {
	if cause := cmp.Or(d.unusable, d.firstDamage); cause != nil {
		return cause
	}
	return d.tail().damaged("the records do not have the digest of the last commit, so earlier damage was not repaired")
}

// reportDamage reports the damage of the segments. Later damage is reported by its finder.
func (d *loader) reportDamage() {
	causes := slices.Clone(d.damage.missing)
	for _, g := range d.segments {
		if cause := g.damage.Load(); cause != nil {
			causes = append(causes, *cause)
		}
	}
	if len(causes) == 0 && d.Loss() != nil && d.unusable == nil {
		causes = append(causes, d.Loss())
	}
	d.mu.Lock()
	d.damage.isLoaded = true
	d.mu.Unlock()
	for _, cause := range causes {
		d.report(cause)
	}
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
	r := d.scanner.reset(g, d.firstOffset(g), g.end)
	needsSeal := g != d.tail() && (r.at < r.end || g.end == 0)
	d.records = d.records[:0]
	for e, ok := r.next(); ok; e, ok = r.next() {
		switch {
		case e.isRecord():
			d.records = append(d.records, uint32(e.at.offset()))
		case e.kind == kindKills:
			d.addKills(g, &e)
		case e.kind == kindPiece && e.keyBytes == pieceIDBytes:
			d.pieces[parsePieceID(e.key())] = d.indexedOf(&e)
		}
	}
	if needsSeal {
		r.checkSeal()
	}
	g.mark(r.damage)
	d.firstDamage = cmp.Or(d.firstDamage, r.damage)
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
	d.dropDead(g)
	if d.firstDamage != nil || d.header.mayLackKills {
		d.dropOutdated(g)
	}
	for _, offset := range d.records {
		e, ok := d.scanner.entryAt(int64(offset))
		if !ok && d.scanner.err != nil {
			return d.scanner.err
		}
		if !ok { // a long segment is read twice
			damage := g.damaged("the record at offset %d has changed during the start", offset)
			g.mark(damage)
			d.firstDamage = cmp.Or(d.firstDamage, damage)
			continue
		}
		d.digest ^= digestOf(e.at)
		d.mu.Lock()
		d.addLive(g, d.indexedOf(&e))
		d.mu.Unlock()
		if e.pieceCount > 0 {
			e.bytes = slices.Clone(e.bytes)
			d.waiting = append(d.waiting, e)
		} else if err := d.passOn(g, &e, nil, f); err != nil {
			return err
		}
	}
	return nil
}

// dropDead drops the records of the scanned segment that a kill refers to.
func (d *loader) dropDead(g *segment) {
	dead := d.dead[g.number]
	delete(d.dead, g.number)
	slices.Sort(dead)
	d.records = slices.DeleteFunc(d.records, func(offset uint32) bool {
		for len(dead) > 0 && dead[0] < offset {
			dead = dead[1:]
		}
		return len(dead) > 0 && dead[0] == offset
	})
}

// loadWaiting passes on the waiting records whose pieces are complete, or all after the last scan.
// The pieces were usually in the scanned segment, and so are still in the page cache.
func (d *loader) loadWaiting(f func(*Record) error, isLast bool) (err error) {
	d.waiting = slices.DeleteFunc(d.waiting, func(e entry) bool {
		if err != nil || !isLast && !d.hasPieces(e.pieces()) {
			return false
		}
		err = d.passOn(d.segment(e.at.segment()), &e, d.claimPieces(&e), f)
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

// claimPieces makes the pieces of a record live, and returns them.
func (d *loader) claimPieces(e *entry) (claimed []indexed) {
	d.mu.Lock()
	defer d.mu.Unlock()
	p := e.pieces()
	d.addOwner(e.at, ownerOf(e.name(), p))
	for i := range p.count {
		piece, isFound := d.pieces[p.id(i)]
		if !isFound {
			d.damage.lacksPieces = true
			continue
		}
		delete(d.pieces, p.id(i))
		d.addLive(d.segment(piece.segment), piece)
		claimed = append(claimed, piece)
	}
	return claimed
}

// passOn calls f with a live record. If that is unusable, it ends its life and that of its pieces.
func (d *loader) passOn(g *segment, e *entry, pieces []indexed, f func(*Record) error) error {
	if err := d.decode(&d.record, g, e); err != nil {
		return err
	}
	if err := f(&d.record); !errors.Is(err, ErrUnusable) {
		return err
	}
	d.unusable = cmp.Or(d.unusable, g.damaged("the record of %.100q at offset %d has a damaged value", e.key(), e.at.offset()))
	d.digest ^= digestOf(e.at)
	d.outdated = append(d.outdated, e.at)
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range append(pieces, d.indexedOf(e)) {
		d.removeLive(r)
	}
	d.removeOwner(e.at)
	delete(d.damage.values, e.name())
	return nil
}
