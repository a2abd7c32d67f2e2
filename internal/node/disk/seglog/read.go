package seglog

import (
	"errors"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
)

// A read holds no lock during its I/O, so a slow one delays nothing else. If it fails because the
// cleaner has meanwhile removed or reused the file, it looks the record up again.

// Reads are divided among up to maxReaders goroutines, with at least minReaderRecords each. Records
// are scattered over the files, so each read can cost the latency of the device.
const maxReaders, minReaderRecords = 8, 8

// errMoved means that a record has left the location at which it was looked up.
var errMoved = errors.New("the record has moved")

// decode makes r the record of an entry in a segment, after it has verified the value.
func (l *Log) decode(r *Record, g *segment, e *entry) (err error) {
	*r = Record{Name: e.name(), Body: e.body(), IsFlagged: e.isFlagged && e.at >= l.unflagged()}
	switch {
	case e.pieceCount > 0:
		r.Value, err = l.joinPieces(g, e)
	case e.hasIntactValue():
		r.Value = string(e.value())
	default:
		err = damagedValue(g, r.Key, e.at)
	}
	if !errors.Is(err, fault.ErrDamaged) {
		return err
	}
	if l.lookUp(g.number) == nil {
		return errMoved
	}
	r.DamagedBytes = int(e.valueBytes) + int(e.pieces().valueBytes)
	l.noteValue(r.Name, l.indexedOf(e), err)
	return nil
}

// reader has the buffers of one goroutine.
type reader struct {
	bytes     []byte
	locations []location
}

var readers = sync.Pool{New: func() any { return new(reader) }}

// inParallel calls read with the numbers below count.
func inParallel(count int, read func(r *reader, i int) error) error {
	readRange := func(from, to int) error {
		r := readers.Get().(*reader)
		defer readers.Put(r)
		for i := from; i < to; i++ {
			if err := read(r, i); err != nil {
				return err
			}
		}
		return nil
	}
	n := min(count/minReaderRecords, maxReaders)
	if n <= 1 {
		return readRange(0, count)
	}
	var group errgroup.Group
	for i := range n {
		group.Go(func() error { return readRange(i*count/n, (i+1)*count/n) })
	}
	return group.Wait()
}

// read returns the first bytes of a record. They are valid until the next call.
func (r *reader) read(g *segment, at location, length int64) ([]byte, error) {
	r.bytes = slices.Grow(r.bytes[:0], int(length))[:length]
	return r.bytes, g.read(r.bytes, int64(at.offset))
}

// entry reads a whole record, and verifies its head.
func (r *reader) entry(g *segment, id uint64, at location) (entry, error) {
	b, err := r.read(g, at, int64(at.size))
	if err != nil {
		return entry{}, err
	}
	e, ok := parseEntry(b, id, at.place())
	if !ok {
		err = g.damaged("checksum mismatch at offset %d", at.offset)
		g.mark(err)
	}
	return e, err
}

// head is entry for a caller that needs no value, and expects a head of at most some bytes.
func (r *reader) head(g *segment, id uint64, at location, expected int64) (entry, error) {
	b, err := r.read(g, at, min(int64(at.size), expected))
	if err != nil {
		return entry{}, err
	}
	y, ok := parseLayout(b, id, at.place())
	if e := (entry{y, at.place(), b}); ok && y.headBytes() <= int64(len(b)) && e.hasIntactHead(id) {
		return e, nil
	}
	return r.entry(g, id, at)
}

// Get calls f with the live record of a name, if there is one. It returns fault.ErrDamaged if an
// unreadable record may have the name. It may be called concurrently with any method but Load.
func (l *Log) Get(name Name, f func(*Record) error) error {
	return inParallel(1, func(r *reader, _ int) error {
		return l.visit(r, name, false, func(record *Record) (bool, error) { return true, f(record) })
	})
}

// Versions calls f with the index of each name and its live record, and then with the recently
// replaced records of that name, newest first, until f returns true. It passes over unreadable
// records. f may run on several goroutines. Versions may be called concurrently with any method but
// Load.
func (l *Log) Versions(names []Name, f func(i int, r *Record) (isDone bool, err error)) error {
	return inParallel(len(names), func(r *reader, i int) error {
		return l.visit(r, names[i], true, func(record *Record) (bool, error) { return f(i, record) })
	})
}

// visit is Versions for one name.
func (l *Log) visit(r *reader, name Name, withFormer bool, f func(*Record) (bool, error)) error {
	for {
		if err := l.visitOnce(r, name, withFormer, f); err != errMoved {
			return err
		}
	}
}

func (l *Log) visitOnce(r *reader, name Name, withFormer bool, f func(*Record) (bool, error)) error {
	formers := 0
	r.locations, formers = l.appendLocations(r.locations[:0], l.hashOf(name), withFormer)
	if len(r.locations) == 0 && l.isClosed() {
		return fault.ErrClosed
	}
	var damage error
	for i, at := range slices.Backward(r.locations) {
		record, err := l.readAt(r, name, at)
		switch {
		case errors.Is(err, fault.ErrDamaged):
			damage = err
		case err != nil && i >= formers: // a former record is garbage, and may be gone
			return err
		case record != nil:
			if isDone, err := f(record); isDone || err != nil {
				return err
			}
		}
	}
	if withFormer {
		return nil
	}
	return damage
}

// appendLocations appends the locations of a hash, first those of any replaced records, whose
// number it also returns.
func (l *Log) appendLocations(all []location, hash uint32, withFormer bool) (_ []location, formers int) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if withFormer {
		all = l.formerIndex.appendAll(all, hash)
	}
	return l.index.appendAll(all, hash), len(all)
}

// readAt returns the record at a location, or nil if that has another name.
func (l *Log) readAt(r *reader, name Name, at location) (*Record, error) {
	record := new(Record)
	hasName, err := l.useEntry(r, name, at, func(g *segment, e *entry) error { return l.decode(record, g, e) })
	if !hasName {
		return nil, err
	}
	return record, nil
}

// useEntry calls use with the entry at a location if that has a name, and reports whether it has
// done so without an error.
func (l *Log) useEntry(r *reader, name Name, at location, use func(*segment, *entry) error) (bool, error) {
	g := l.lookUp(at.segment)
	if g == nil {
		return false, errMoved
	}
	e, err := r.entry(g, l.options.ID, at)
	if err == nil && !e.hasName(name) {
		return false, nil
	}
	if err == nil {
		err = use(g, &e)
	}
	if err != nil && l.lookUp(at.segment) == nil {
		return false, errMoved
	}
	return err == nil, err
}

// lookUp is segment for a reader.
func (l *Log) lookUp(number uint32) *segment {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.segment(number)
}

// unflagged returns about.unflagged to a reader.
func (l *Log) unflagged() place {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.about.unflagged
}

func (l *Log) isClosed() bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.segments == nil
}
