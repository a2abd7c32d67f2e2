package tree

import (
	"encoding/binary"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/disk/fault"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A Cursor is a position in a Plan, whose leaves are read from the end of the file backward. The
// values that are in no leaf, such as those of the journals, come last.
type Cursor struct {
	// page is where the leaves begin that have been read; 0 after the last value.
	page uint64
	// read has the values of those leaves.
	read tally
}

// IsAtEnd reports whether all values have been read, and have the tally that the tree recorded.
func (c Cursor) IsAtEnd() bool { return c.page == 0 }

// Append appends the encoding of c to b.
func (c Cursor) Append(b []byte) []byte {
	for _, n := range []uint64{c.page, c.read.Count, c.read.Digest} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b
}

// ReadCursor is the reverse of Cursor.Append.
func (p *Plan) ReadCursor(b []byte) (Cursor, error) {
	if len(b) != 3*8 || word(b, 0) > p.Pages {
		return Cursor{}, fmt.Errorf("%w: the position of the conversion is unreadable", fault.ErrDamaged)
	}
	return Cursor{word(b, 0), tally{word(b, 1), word(b, 2)}}, nil
}

// First returns the position at which nothing has been read.
func (p *Plan) First() Cursor { return Cursor{page: p.Pages} }

// Unread returns the length of the start of the file that has the leaves after a position. At the
// first position, that is the whole tree.
func (p *Plan) Unread(c Cursor) int64 { return int64(c.page * p.PageSize) }

// Next returns the latest values of the next leaves, and the position after them. It reads at least
// one leaf, and stops once it has read limit bytes of the file. Each write sets one part of a
// record, or a slot, and they are in no order.
func (p *Plan) Next(c Cursor, limit int64) (ws []paxos.Write, next Cursor, err error) {
	next = c
	visit := func(name, sealed []byte) error {
		w, err := readKey(name, sealed)
		if err != nil {
			return err
		}
		next.read.add(sealed)
		if !p.journals.has(name) {
			ws = append(ws, w)
		}
		return nil
	}
	next.page = p.startOfLeaves(c.page, limit)
	if next.IsAtEnd() {
		err = p.readInline(visit)
		if err == nil {
			err = readChanges(p.journals.sorted, func(w paxos.Write) { ws = append(ws, w) })
		}
		if err == nil {
			err = next.read.compare(p.Keys, keysBucket)
		}
		return ws, next, err
	}
	p.prefetch(p.startOfLeaves(next.page, limit), c.page) // also those of the next call
	for id, leaf := next.page, new(node); id < c.page && err == nil; id++ {
		if p.leaves.has(id) {
			err = p.readLeaf(leaf, id, visit)
		}
	}
	return ws, next, err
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
			if start = id; limit <= 0 {
				break
			}
		}
	}
	return start
}

// prefetch starts to read the used pages of a range, with the short gaps between them.
func (p *Plan) prefetch(start, end uint64) {
	const maxGap = 32
	for id := start; start > 0 && id < end; id++ {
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
