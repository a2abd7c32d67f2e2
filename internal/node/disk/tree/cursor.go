package tree

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

var errInvalidCursor = fmt.Errorf("%w: the position of the conversion is unreadable", fault.ErrDamaged)

// A Cursor is a position in a Plan, whose leaves are read from the end of the file backward. The
// values that are in no leaf, such as those of the journals, come last.
type Cursor struct {
	// page is where the leaves begin that have been read; 0 after the last value.
	page uint64
	// read has the values of those leaves.
	read tally
	// journaled is the number of changes of the journals that have been read.
	journaled uint64
}

// IsAtEnd reports whether all values have been read, and have the tally that the tree recorded.
func (c Cursor) IsAtEnd() bool { return c.page == 0 }

// Append appends the encoding of c to b.
func (c Cursor) Append(b []byte) []byte {
	for _, n := range []uint64{c.page, c.read.Count, c.read.Digest, c.journaled} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b
}

// ReadCursor is the reverse of Cursor.Append.
func (p *Plan) ReadCursor(b []byte) (Cursor, error) {
	c, err := p.decodeCursor(b)
	if c.journaled > uint64(len(p.journals.sorted)) {
		return Cursor{}, errInvalidCursor
	}
	return c, err
}

func (p *Plan) decodeCursor(b []byte) (Cursor, error) {
	if len(b) != 4*8 || word(b, 0) > p.Pages {
		return Cursor{}, errInvalidCursor
	}
	return Cursor{word(b, 0), tally{word(b, 1), word(b, 2)}, word(b, 3)}, nil
}

// First returns the position at which nothing has been read.
func (p *Plan) First() Cursor { return Cursor{page: p.Pages} }

// Unread returns the length of the start of the file that has the leaves after a position. At the
// first position, that is the whole tree.
func (p *Plan) Unread(c Cursor) int64 { return int64(c.page * p.PageSize) }

// Next returns the next values, and the position after them. It reads at least one leaf or change,
// and stops once it has read limit bytes. It omits replaced values. Each write sets one part of a
// record, or a slot, and they are in no order.
func (p *Plan) Next(c Cursor, limit int64) (ws []paxos.Write, next Cursor, err error) {
	next = c
	add := func(w paxos.Write) { ws = append(ws, w) }
	visit := func(name, sealed []byte) error {
		w, err := readKey(name, sealed)
		if err != nil {
			return err
		}
		next.read.add(sealed)
		if !p.journals.has(name) {
			add(w)
		}
		return nil
	}
	switch start, changes := p.startOfLeaves(c.page, limit), p.journals.sorted[c.journaled:]; {
	case start > 0:
		p.prefetch(cmp.Or(p.startOfLeaves(start, limit), start), c.page) // also for the next call
		next.page, err = start, p.readLeaves(start, c.page, visit)
	case len(changes) > 0:
		changes = firstChanges(changes, limit)
		next.journaled, err = c.journaled+uint64(len(changes)), readChanges(changes, add)
	default:
		err = p.readInline(visit)
		if err == nil {
			next.page, err = 0, next.read.compare(p.Keys, keysBucket)
		}
	}
	return ws, next, err
}

// firstChanges returns the first changes that have at least limit bytes, or all.
func firstChanges(cs []change, limit int64) []change {
	for i, c := range cs {
		limit -= int64(len(c.name) + len(c.value))
		if limit <= 0 {
			return cs[:i+1]
		}
	}
	return cs
}

// startOfLeaves returns the first page of the leaves before end that have about limit bytes, or 0
// if no leaf is left.
func (p *Plan) startOfLeaves(end uint64, limit int64) (start uint64) {
	for id := end; id > 0; {
		id--
		if p.used.has(id) {
			limit -= int64(p.PageSize)
		}
		if p.leaves.has(id) {
			start = id
			if limit <= 0 {
				break
			}
		}
	}
	return start
}

// prefetch starts to read the used pages of a range, with the short gaps between them.
func (p *Plan) prefetch(start, end uint64) {
	const maxGap = 32
	for id := start; id < end; id++ {
		if !p.used.has(id) {
			continue
		}
		first, last := id, id
		for ; id < end && id <= last+maxGap; id++ {
			if p.used.has(id) {
				last = id
			}
		}
		p.snapshot.file.Prefetch(int64(first*p.PageSize), int64((last+1-first)*p.PageSize))
	}
}

func (p *Plan) readLeaves(start, end uint64, visit visitor) (err error) {
	for id, leaf := start, new(node); id < end && err == nil; id++ {
		if p.leaves.has(id) {
			err = p.readLeaf(leaf, id, visit)
		}
	}
	return err
}

func (p *Plan) readLeaf(leaf *node, id uint64, visit visitor) error {
	if err := leaf.read(p.snapshot, id); err != nil {
		return err
	}
	for i := range leaf.count {
		e, err := leaf.element(i)
		if err != nil {
			return err
		}
		sealed, err := leaf.value(e) // empty, and so damaged, if the page has become a branch
		if err != nil {
			return err
		}
		if err := visit(e.key, sealed); err != nil {
			return err
		}
	}
	return nil
}

// readInline visits the values of an inline bucket.
func (p *Plan) readInline(visit visitor) error {
	cs, err := decodeChanges(p.inline)
	for i := 0; i < len(cs) && err == nil; i++ {
		err = visit(cs[i].name, cs[i].value)
	}
	return err
}
