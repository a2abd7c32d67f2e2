package acceptor

import (
	"encoding/binary"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// rows stores packed records as byte strings on pages that never move. A row has the
// length-prefixed key, a flags byte, and a length-prefixed body. The body has these fields, of
// which the flags select those in brackets:
//
//	rev, [ballot of the vote], epoch, [promise], prev, after, [lineage], value or its length
//
// The acceptor's own state comes first, so that it can be read without the entry. Ballots are
// stored relative to the rev. A promise has its proposer's name inline: interning it could add a
// new proposer for each row.
type rows struct {
	proposers *proposers
	pages     [][]byte
	// written is the size of all rows in bytes, and obsolete that of the rows that are not in use.
	written, obsolete int
}

const (
	pageBits = 12
	pageSize = 1 << pageBits
)

// rowFlags has the flags of a row. They can change in place.
type rowFlags = byte

const (
	rowOwn        rowFlags = 1 << iota // the acceptor has voted for the entry
	rowFinal                           // the entry is permanent, and known to be chosen
	rowRemembered                      // the entry is mutable, and known to be chosen
	rowMutable                         // the entry has the tie paxos.Mutable
	rowReaccepted                      // the vote has a higher ballot than the entry's rev
	rowPromise                         // the promise is above the vote
	rowLineage                         // the entry has a lineage
	rowStub                            // the entry is a stub
)

func tiesOf(flags rowFlags) []paxos.Tie {
	if flags&rowMutable != 0 {
		return paxos.MutableTies
	}
	return nil
}

func flagsOf(r *record) (flags rowFlags) {
	e := r.held.Entry
	if r.held.Own {
		flags |= rowOwn
	}
	if r.final {
		flags |= rowFinal
	}
	if r.remembered != nil {
		flags |= rowRemembered
	}
	if len(e.Ties) > 0 {
		flags |= rowMutable
	}
	if r.held.Ballot != e.Rev {
		flags |= rowReaccepted
	}
	if r.promised != r.held.Ballot {
		flags |= rowPromise
	}
	if e.Lineage != nil {
		flags |= rowLineage
	}
	if e.IsStub() {
		flags |= rowStub
	}
	return flags
}

// write appends the row of a record that fitsRow, and returns its position, or false if no page can
// be added.
func (s *rows) write(r *record) (place uint32, ok bool) {
	e, flags := r.held.Entry, flagsOf(r)
	fields := s.appendFields(make([]byte, 0, 256), r, flags)
	row := append(appendText(make([]byte, 0, 512), string(r.key)), flags)
	row = binary.AppendUvarint(row, uint64(len(fields)+len(e.Value)))
	return s.add(append(append(row, fields...), e.Value...))
}

// appendFields appends the body of a row, up to the value.
func (s *rows) appendFields(b []byte, r *record, flags rowFlags) []byte {
	e := r.held.Entry
	base := e.Rev.Counter
	b = s.appendBallot(b, e.Rev, 0)
	if flags&rowReaccepted != 0 {
		b = s.appendBallot(b, r.held.Ballot, base)
	}
	b = binary.AppendUvarint(b, uint64(r.held.Epoch))
	if flags&rowPromise != 0 {
		b = binary.AppendUvarint(b, r.promised.Counter-base)
		b = appendText(b, r.promised.Proposer.Name)
		b = binary.AppendUvarint(b, r.promised.Proposer.Incarnation)
	}
	b = s.appendBallot(b, e.Prev, base)
	b = s.appendBallot(b, e.After, base)
	if l := e.Lineage; l != nil {
		b = s.appendBallot(b, l.Since, base)
		b = s.appendBallot(b, l.Horizon, base)
		b = binary.AppendUvarint(b, uint64(len(l.Ancestors)))
		for _, ancestor := range l.Ancestors {
			b = s.appendBallot(b, ancestor, base)
		}
	}
	if e.IsStub() {
		b = binary.AppendUvarint(b, uint64(e.StubBytes))
	}
	return b
}

// appendBallot appends 0 for the zero ballot. For any other it appends the number of the proposer
// plus 1, and the difference between the counter and base, which may wrap around.
func (s *rows) appendBallot(b []byte, x paxos.Ballot, base uint64) []byte {
	if x == (paxos.Ballot{}) {
		return append(b, 0)
	}
	b = binary.AppendUvarint(b, s.proposers.number(x.Proposer)+1)
	return binary.AppendVarint(b, int64(x.Counter-base))
}

// add is write for an encoded row.
func (s *rows) add(row []byte) (place uint32, ok bool) {
	page := s.page(len(row))
	if page == nil {
		return 0, false
	}
	place = uint32(len(s.pages)-1)<<pageBits | uint32(len(*page))
	*page = append(*page, row...)
	s.written += len(row)
	return place, true
}

// page returns a page with room bytes free, or nil if the page limit is reached. The first pages
// are small, because most groups of slots have few keys.
func (s *rows) page(room int) *[]byte {
	size := 4 * room
	if n := len(s.pages); n > 0 {
		last := &s.pages[n-1]
		if len(*last)+room <= cap(*last) {
			return last
		}
		size = max(size, 2*cap(*last))
	}
	if len(s.pages) == (isOpen-1)>>pageBits {
		return nil
	}
	s.pages = append(s.pages, make([]byte, 0, max(room, min(size, pageSize))))
	return &s.pages[len(s.pages)-1]
}

func (s *rows) from(place uint32) []byte { return s.pages[place>>pageBits][place%pageSize:] }

// encoded returns the row at place. The result aliases the page.
func (s *rows) encoded(place uint32) []byte {
	row := s.from(place)
	_, rest := cutText(row)
	_, rest = cutText(rest[1:])
	return row[:len(row)-len(rest)]
}

// has reports whether the row at place belongs to key.
func (s *rows) has(place uint32, key paxos.Key) bool { return string(s.text(place)) == string(key) }

// text returns the key of the row at place. The result aliases the page and must not be retained.
func (s *rows) text(place uint32) []byte {
	text, _ := cutText(s.from(place))
	return text
}

func (s *rows) key(place uint32) paxos.Key { return paxos.Key(s.text(place)) }

// flags returns the address of the flags of the row at place.
func (s *rows) flags(place uint32) *rowFlags {
	_, rest := cutText(s.from(place))
	return &rest[0]
}

// rowReader decodes the body of a row, field by field.
type rowReader struct {
	proposers *proposers
	flags     rowFlags
	rev       paxos.Rev
	// rest has the fields that have not been read.
	rest []byte
}

// reader returns a reader that has read the rev of the row at place.
func (s *rows) reader(place uint32) (d rowReader) {
	_, rest := cutText(s.from(place))
	d.proposers, d.flags = s.proposers, rest[0]
	d.rest, _ = cutText(rest[1:])
	d.rev = d.ballot()
	return d
}

func (d *rowReader) number() (n uint64) {
	n, d.rest = cutNumber(d.rest)
	return n
}

func (d *rowReader) ballot() paxos.Ballot {
	proposer := d.number()
	if proposer == 0 {
		return paxos.Ballot{}
	}
	difference, n := binary.Varint(d.rest)
	d.rest = d.rest[n:]
	return paxos.Ballot{Counter: d.rev.Counter + uint64(difference), Proposer: d.proposers.all[proposer-1]}
}

// held reads the vote, without its entry.
func (d *rowReader) held() paxos.Held {
	h := paxos.Held{Ballot: d.rev, Own: d.flags&rowOwn != 0}
	if d.flags&rowReaccepted != 0 {
		h.Ballot = d.ballot()
	}
	h.Epoch = paxos.Epoch(d.number())
	return h
}

// promise reads the promise of a row whose vote has the ballot held.
func (d *rowReader) promise(held paxos.Ballot) (p paxos.Ballot) {
	if d.flags&rowPromise == 0 {
		return held
	}
	p.Counter = d.rev.Counter + d.number()
	name, rest := cutText(d.rest)
	p.Proposer.Name, d.rest = string(name), rest
	p.Proposer.Incarnation = d.number()
	return p
}

func (d *rowReader) lineage() *paxos.Lineage {
	if d.flags&rowLineage == 0 {
		return nil
	}
	var l struct { // one allocation, unless several nodes have swapped the key
		paxos.Lineage
		first [1]paxos.Rev
	}
	l.Since = d.ballot()
	l.Horizon = d.ballot()
	switch n := d.number(); {
	case n == 1:
		l.Ancestors = l.first[:]
	case n > 1:
		l.Ancestors = make([]paxos.Rev, n)
	}
	for i := range l.Ancestors {
		l.Ancestors[i] = d.ballot()
	}
	return &l.Lineage
}

// rev returns the rev of the entry in the row at place.
func (s *rows) rev(place uint32) paxos.Rev { return s.reader(place).rev }

// held returns the vote of the row at place, with or without its entry. It allocates less than
// read.
func (s *rows) held(place uint32, withEntry bool) paxos.Held {
	if !withEntry {
		d := s.reader(place)
		return d.held()
	}
	var r record
	e := new(paxos.Entry)
	e.Value = paxos.Value(s.readTo(place, &r, e))
	return r.held
}

// ballots returns the promise and the vote's ballot of the row at place.
func (s *rows) ballots(place uint32) (promised, held paxos.Ballot) {
	d := s.reader(place)
	held = d.held().Ballot
	return d.promise(held), held
}

// read decodes the row at place into a new record.
func (s *rows) read(place uint32) *record {
	var r struct { // one allocation for both
		record
		entry paxos.Entry
	}
	value := s.readTo(place, &r.record, &r.entry)
	r.key, r.entry.Value = s.key(place), paxos.Value(value)
	return &r.record
}

// readTo decodes the row at place into r and e, except for the key and value. It returns the value,
// which aliases the page.
func (s *rows) readTo(place uint32, r *record, e *paxos.Entry) (value []byte) {
	d := s.reader(place)
	r.held = d.held()
	r.promised = d.promise(r.held.Ballot)
	e.Rev, e.Ties = d.rev, tiesOf(d.flags)
	e.Prev = d.ballot()
	e.After = d.ballot()
	e.Lineage = d.lineage()
	if d.flags&rowStub != 0 {
		e.StubBytes = uint32(d.number())
	}
	r.held.Entry, r.final = e, d.flags&rowFinal != 0
	if d.flags&rowRemembered != 0 {
		r.remembered = e
	}
	return d.rest
}

// valueBytes returns the ValueBytes of the entry in the row at place.
func (s *rows) valueBytes(place uint32) int {
	d := s.reader(place)
	d.promise(d.held().Ballot)
	d.ballot() // Prev
	d.ballot() // After
	d.lineage()
	if d.flags&rowStub != 0 {
		return int(d.number())
	}
	return len(d.rest)
}

// demoteVote turns the vote in the row at place into a copy that is not known to be chosen.
func (s *rows) demoteVote(place uint32) { *s.flags(place) &^= rowOwn | rowFinal | rowRemembered }

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func cutText(b []byte) (text, rest []byte) {
	n, rest := cutNumber(b)
	return rest[:n], rest[n:]
}

func cutNumber(b []byte) (uint64, []byte) {
	if b[0] < 0x80 {
		return uint64(b[0]), b[1:]
	}
	v, n := binary.Uvarint(b)
	return v, b[n:]
}
