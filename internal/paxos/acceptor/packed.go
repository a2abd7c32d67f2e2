package acceptor

import (
	"encoding/binary"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// rows stores packed records as byte strings on pages that never move. A row has the number of its
// key's head, the length-prefixed rest of the key, a flags byte, and a length-prefixed body. The
// body has these fields, of which the flags and the lead select those in brackets:
//
//	lead, counter of the rev, [ballot of the vote], [epoch], [promise], [prev], [after],
//	[lineage], value or its length
//
// The acceptor's own state comes first, so that it can be read without the entry. The rev is stored
// relative to the origin of its proposer, and the other ballots relative to the rev. A promise has
// an unknown proposer's name inline: interning it could add a new proposer for each row.
type rows struct {
	dictionary *dictionary
	pages      [][]byte
	// written is the size of all rows in bytes, and obsolete that of the rows that are not in use.
	written, obsolete int
}

const (
	pageBits = 14
	pageSize = 1 << pageBits
	// keyBufferBytes is the size of a buffer for appendKey that suffices for most keys.
	keyBufferBytes = 128
)

// The lead of a row is the number of the rev's proposer, followed by these bits.
const (
	leadEpoch = 1 << iota // the epoch is not that of the proposer's origin
	leadPrev              // Prev is not zero
	leadAfter             // After is not zero
	leadBits  = iota
)

// A ballot begins with one of these codes, or with firstProposerCode plus the number of its
// proposer.
const (
	zeroCode = iota
	prevCode // the ballot is the entry's Prev, as it often is in a lineage
	firstProposerCode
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
	head, tail := s.dictionary.heads.cut(r.key)
	row := append(appendText(binary.AppendUvarint(make([]byte, 0, 512), head), tail), flags)
	row = binary.AppendUvarint(row, uint64(len(fields)+len(e.Value)))
	return s.add(append(append(row, fields...), e.Value...))
}

// appendFields appends the body of a row, up to the value.
func (s *rows) appendFields(b []byte, r *record, flags rowFlags) []byte {
	e := r.held.Entry
	base := e.Rev.Counter
	proposer, origin := s.dictionary.originOf(&r.held)
	lead := proposer<<leadBits | leadBitsOf(&r.held, origin)
	b = binary.AppendVarint(binary.AppendUvarint(b, lead), int64(base-origin.counter))
	if flags&rowReaccepted != 0 {
		b = s.appendBallot(b, r.held.Ballot, base)
	}
	if lead&leadEpoch != 0 {
		b = binary.AppendUvarint(b, uint64(r.held.Epoch))
	}
	if flags&rowPromise != 0 {
		b = s.appendPromise(b, r.promised, base)
	}
	if lead&leadPrev != 0 {
		b = s.appendBallot(b, e.Prev, base)
	}
	if lead&leadAfter != 0 {
		b = s.appendBallot(b, e.After, base)
	}
	if e.Lineage != nil {
		b = s.appendLineage(b, e)
	}
	if e.IsStub() {
		b = binary.AppendUvarint(b, uint64(e.StubBytes))
	}
	return b
}

func leadBitsOf(h *paxos.Held, o origin) (lead uint64) {
	if h.Epoch != o.epoch {
		lead |= leadEpoch
	}
	if h.Entry.Prev != (paxos.Ballot{}) {
		lead |= leadPrev
	}
	if h.Entry.After != (paxos.Ballot{}) {
		lead |= leadAfter
	}
	return lead
}

// appendBallot appends the code of a ballot. Unless the ballot is zero, the difference between its
// counter and base follows, which may wrap around.
func (s *rows) appendBallot(b []byte, x paxos.Ballot, base uint64) []byte {
	if x == (paxos.Ballot{}) {
		return append(b, zeroCode)
	}
	b = binary.AppendUvarint(b, firstProposerCode+s.dictionary.proposers.number(x.Proposer))
	return binary.AppendVarint(b, int64(x.Counter-base))
}

// appendPromise appends the difference of the counters, and the number of the proposer plus 1, or 0
// and the proposer.
func (s *rows) appendPromise(b []byte, p paxos.Ballot, base uint64) []byte {
	b = binary.AppendUvarint(b, p.Counter-base)
	if number, ok := s.dictionary.proposers.numbers[p.Proposer]; ok || p.Proposer.IsZero() {
		return binary.AppendUvarint(b, number+1)
	}
	return binary.AppendUvarint(appendText(append(b, 0), p.Proposer.Name), p.Proposer.Incarnation)
}

func (s *rows) appendLineage(b []byte, e *paxos.Entry) []byte {
	l := e.Lineage
	b = s.appendEarlier(s.appendEarlier(b, l.Since, e), l.Horizon, e)
	b = binary.AppendUvarint(b, uint64(len(l.Ancestors)))
	for _, ancestor := range l.Ancestors {
		b = s.appendEarlier(b, ancestor, e)
	}
	return b
}

// appendEarlier is appendBallot for a ballot in the lineage of e.
func (s *rows) appendEarlier(b []byte, x paxos.Ballot, e *paxos.Entry) []byte {
	if x == e.Prev {
		return append(b, prevCode)
	}
	return s.appendBallot(b, x, e.Rev.Counter)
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

// cut returns the two parts of the key of the row at place, and the bytes from its flags on. The
// slices alias the page.
func (s *rows) cut(place uint32) (head string, tail, rest []byte) {
	number, rest := cutNumber(s.from(place))
	tail, rest = cutText(rest)
	return s.dictionary.heads.text(number), tail, rest
}

// encoded returns the row at place. The result aliases the page.
func (s *rows) encoded(place uint32) []byte {
	row := s.from(place)
	_, _, rest := s.cut(place)
	_, rest = cutText(rest[1:])
	return row[:len(row)-len(rest)]
}

// body returns the body of the row at place. The result aliases the page.
func (s *rows) body(place uint32) []byte {
	_, _, rest := s.cut(place)
	body, _ := cutText(rest[1:])
	return body
}

// has reports whether the row at place belongs to key.
func (s *rows) has(place uint32, key paxos.Key) bool {
	head, tail, _ := s.cut(place)
	rest, ok := strings.CutPrefix(string(key), head)
	return ok && rest == string(tail)
}

// hasPrefix reports whether the key of the row at place begins with prefix.
func (s *rows) hasPrefix(place uint32, prefix paxos.Key) bool {
	head, tail, _ := s.cut(place)
	n := min(len(head), len(prefix))
	return head[:n] == string(prefix[:n]) && hasPrefix(tail, prefix[n:])
}

// appendKey appends the key of the row at place.
func (s *rows) appendKey(b []byte, place uint32) []byte {
	head, tail, _ := s.cut(place)
	return append(append(b, head...), tail...)
}

func (s *rows) key(place uint32) paxos.Key {
	head, tail, _ := s.cut(place)
	return paxos.Key(head + string(tail))
}

// flags returns the address of the flags of the row at place.
func (s *rows) flags(place uint32) *rowFlags {
	_, _, rest := s.cut(place)
	return &rest[0]
}

// rowReader decodes the body of a row, field by field.
type rowReader struct {
	dictionary *dictionary
	flags      rowFlags
	lead       uint64
	rev        paxos.Rev
	// rest has the fields that have not been read.
	rest []byte
}

// reader returns a reader that has read the rev of the row at place.
func (s *rows) reader(place uint32) (d rowReader) {
	_, _, rest := s.cut(place)
	d.dictionary, d.flags = s.dictionary, rest[0]
	d.rest, _ = cutText(rest[1:])
	d.lead = d.number()
	d.rev = d.ballotOf(d.lead>>leadBits, d.origin().counter)
	return d
}

func (d *rowReader) origin() *origin { return &d.dictionary.origins[d.lead>>leadBits] }

func (d *rowReader) number() (n uint64) {
	n, d.rest = cutNumber(d.rest)
	return n
}

// ballotOf reads the counter of a proposer's ballot.
func (d *rowReader) ballotOf(proposer, base uint64) paxos.Ballot {
	difference, n := binary.Varint(d.rest)
	d.rest = d.rest[n:]
	return paxos.Ballot{Counter: base + uint64(difference), Proposer: d.dictionary.proposers.all[proposer]}
}

func (d *rowReader) ballot() paxos.Ballot { return d.earlier(paxos.Ballot{}) }

// earlier reads a ballot that may be prev.
func (d *rowReader) earlier(prev paxos.Rev) paxos.Ballot {
	switch code := d.number(); code {
	case zeroCode:
		return paxos.Ballot{}
	case prevCode:
		return prev
	default:
		return d.ballotOf(code-firstProposerCode, d.rev.Counter)
	}
}

// held reads the vote, without its entry.
func (d *rowReader) held() paxos.Held {
	h := paxos.Held{Ballot: d.rev, Epoch: d.origin().epoch, Own: d.flags&rowOwn != 0}
	if d.flags&rowReaccepted != 0 {
		h.Ballot = d.ballot()
	}
	if d.lead&leadEpoch != 0 {
		h.Epoch = paxos.Epoch(d.number())
	}
	return h
}

// promise reads the promise of a row whose vote has the ballot held.
func (d *rowReader) promise(held paxos.Ballot) (p paxos.Ballot) {
	if d.flags&rowPromise == 0 {
		return held
	}
	p.Counter = d.rev.Counter + d.number()
	if code := d.number(); code != 0 {
		p.Proposer = d.dictionary.proposers.all[code-1]
		return p
	}
	name, rest := cutText(d.rest)
	p.Proposer.Name, d.rest = string(name), rest
	p.Proposer.Incarnation = d.number()
	return p
}

// history reads the fields of an entry that describe its predecessors.
func (d *rowReader) history(e *paxos.Entry) {
	if d.lead&leadPrev != 0 {
		e.Prev = d.ballot()
	}
	if d.lead&leadAfter != 0 {
		e.After = d.ballot()
	}
	e.Lineage = d.lineage(e.Prev)
}

func (d *rowReader) lineage(prev paxos.Rev) *paxos.Lineage {
	if d.flags&rowLineage == 0 {
		return nil
	}
	var l struct { // one allocation, unless several nodes have swapped the key
		paxos.Lineage
		first [1]paxos.Rev
	}
	l.Since = d.earlier(prev)
	l.Horizon = d.earlier(prev)
	switch n := d.number(); {
	case n == 1:
		l.Ancestors = l.first[:]
	case n > 1:
		l.Ancestors = make([]paxos.Rev, n)
	}
	for i := range l.Ancestors {
		l.Ancestors[i] = d.earlier(prev)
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

// readTo decodes the row at place into r and the zero entry e, except for the key and value. It
// returns the value, which aliases the page.
func (s *rows) readTo(place uint32, r *record, e *paxos.Entry) (value []byte) {
	d := s.reader(place)
	r.held = d.held()
	r.promised = d.promise(r.held.Ballot)
	e.Rev, e.Ties = d.rev, tiesOf(d.flags)
	d.history(e)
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
	d.history(new(paxos.Entry))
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
