package acceptor

import (
	"encoding/binary"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// rows stores packed records as byte strings on pages that never move. A row has the length-prefixed key, a
// flags byte, the ballots, the epoch and the value. The vote's ballot is omitted if it equals the entry's rev.
// A promise above the vote comes last, with its proposer's name inline: interning it could add a new proposer
// for each row.
type rows struct {
	proposers *proposers
	pages     [][]byte
	written   int // number of rows, including obsolete ones
}

const (
	// maxRowOverhead is the maximum size of a row in bytes without its key, value and promise: 11 varints and
	// the flags.
	maxRowOverhead = 11*binary.MaxVarintLen64 + 1
	// maxPromiseOverhead is the maximum size of a promise in bytes without the proposer's name: 3 varints.
	maxPromiseOverhead = 3 * binary.MaxVarintLen64
	pageBits           = 12
	pageSize           = 1 << pageBits
)

// The flags of a row.
const (
	rowOwn        = 1 << iota // the acceptor has voted for the entry
	rowFinal                  // the entry is known to be chosen
	rowReaccepted             // the vote has a higher ballot than the entry's rev
	rowPromise                // a promise follows
)

// write appends the row of a record and returns its position, or false if no page can be added.
func (s *rows) write(r *record) (place uint32, ok bool) {
	page := s.page(maxRowOverhead + len(r.key) + len(r.held.Entry.Value) + maxPromiseOverhead + len(r.promised.Proposer.Name))
	if page == nil {
		return 0, false
	}
	b := *page
	place = uint32(len(s.pages)-1)<<pageBits | uint32(len(b))
	e, flags := r.held.Entry, byte(0)
	if r.held.Own {
		flags |= rowOwn
	}
	if r.final {
		flags |= rowFinal
	}
	ballots := [...]*paxos.Ballot{&e.Rev, &e.Prev, &e.After, &r.held.Ballot}
	with := ballots[:3]
	if r.held.Ballot != e.Rev {
		flags, with = flags|rowReaccepted, ballots[:]
	}
	if r.promised != r.held.Ballot {
		flags |= rowPromise
	}
	b = append(appendText(b, string(r.key)), flags)
	for _, x := range with {
		b = binary.AppendUvarint(b, x.Counter)
		b = binary.AppendUvarint(b, s.proposers.number(x.Proposer))
	}
	b = appendText(binary.AppendUvarint(b, uint64(r.held.Epoch)), string(e.Value))
	if flags&rowPromise != 0 {
		b = binary.AppendUvarint(b, r.promised.Counter)
		b = appendText(b, r.promised.Proposer.Name)
		b = binary.AppendUvarint(b, r.promised.Proposer.Incarnation)
	}
	*page = b
	s.written++
	return place, true
}

// page returns a page with room bytes free, or nil if the page limit is reached. The first pages are small,
// because most groups of slots have few keys.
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
	s.pages = append(s.pages, make([]byte, 0, min(size, pageSize)))
	return &s.pages[len(s.pages)-1]
}

func (s *rows) from(place uint32) []byte { return s.pages[place>>pageBits][place%pageSize:] }

// has reports whether the row at place belongs to key.
func (s *rows) has(place uint32, key paxos.Key) bool {
	text, _ := cutText(s.from(place))
	return string(text) == string(key)
}

// text returns the key of the row at place. The result aliases the page and must not be retained.
func (s *rows) text(place uint32) []byte {
	text, _ := cutText(s.from(place))
	return text
}

func (s *rows) key(place uint32) paxos.Key { return paxos.Key(s.text(place)) }

// rev returns the rev of the entry in the row at place.
func (s *rows) rev(place uint32) paxos.Rev {
	_, rest := cutText(s.from(place))
	rev, _ := s.cutBallot(rest[1:])
	return rev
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

// readTo decodes the row at place into r and e, except for the key and value. It returns the value, which
// aliases the page.
func (s *rows) readTo(place uint32, r *record, e *paxos.Entry) (value []byte) {
	_, rest := cutText(s.from(place))
	flags, rest := rest[0], rest[1:]
	r.held.Own, r.final = flags&rowOwn != 0, flags&rowFinal != 0
	e.Rev, rest = s.cutBallot(rest)
	e.Prev, rest = s.cutBallot(rest)
	e.After, rest = s.cutBallot(rest)
	r.held.Ballot = e.Rev
	if flags&rowReaccepted != 0 {
		r.held.Ballot, rest = s.cutBallot(rest)
	}
	epoch, rest := cutNumber(rest)
	value, rest = cutText(rest)
	r.promised, r.held.Epoch, r.held.Entry = r.held.Ballot, paxos.Epoch(epoch), e
	if flags&rowPromise != 0 {
		r.promised = readPromise(rest)
	}
	return value
}

// ballots returns the promise and the vote's ballot of the row at place.
func (s *rows) ballots(place uint32) (promised, held paxos.Ballot) {
	var r record
	var e paxos.Entry
	s.readTo(place, &r, &e)
	return r.promised, r.held.Ballot
}

// held returns the vote of the row at place, without its entry.
func (s *rows) held(place uint32) paxos.Held {
	var r record
	var e paxos.Entry
	s.readTo(place, &r, &e)
	return paxos.Held{Ballot: r.held.Ballot, Epoch: r.held.Epoch, Own: r.held.Own}
}

func (s *rows) cutBallot(b []byte) (paxos.Ballot, []byte) {
	counter, b := cutNumber(b)
	by, b := cutNumber(b)
	return paxos.Ballot{Counter: counter, Proposer: s.proposers.all[by]}, b
}

func readPromise(b []byte) (p paxos.Ballot) {
	p.Counter, b = cutNumber(b)
	name, b := cutText(b)
	p.Proposer.Name = string(name)
	p.Proposer.Incarnation, _ = cutNumber(b)
	return p
}

// demoteVote turns the vote in the row at place into a copy that is not known to be chosen.
func (s *rows) demoteVote(place uint32) {
	_, rest := cutText(s.from(place))
	rest[0] &^= rowOwn | rowFinal
}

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
