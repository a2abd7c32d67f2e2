package entitykey

import (
	"encoding/binary"
	"encoding/hex"
	"iter"
	"strings"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

const (
	messageTag = etf.Atom("paxos_kv_entity_mail")

	// MaxSequence is the highest number of messages in a sequence.
	MaxSequence = 120
	// PositionBytes is the size of an encoded Position.
	PositionBytes = 24
)

// Position orders the messages of a kind by time. A sequence is the messages that one handler has
// posted to one receiver for one time.
type Position struct {
	// At is the time of the message, in Unix milliseconds.
	At int64
	// Count is the number of earlier messages in the sequence, whose random name is Sequence.
	Count    uint32
	Sequence [12]byte
}

// Append appends the encoding, which sorts by At.
func (p Position) Append(to []byte) []byte {
	to = binary.BigEndian.AppendUint64(to, uint64(p.At))
	to = binary.BigEndian.AppendUint32(to, p.Count)
	return append(to, p.Sequence[:]...)
}

// ParsePosition is the inverse of Position.Append.
func ParsePosition(encoded []byte) (p Position, ok bool) {
	if len(encoded) != PositionBytes {
		return p, false
	}
	p.At, p.Count = int64(binary.BigEndian.Uint64(encoded)), binary.BigEndian.Uint32(encoded[8:])
	copy(p.Sequence[:], encoded[12:])
	return p, p.At >= 0
}

// Ticket identifies a message. Kind and ID name its receiver.
type Ticket struct {
	Kind etf.Atom
	ID   string
	Position
}

// Key returns the key of the message.
func (t Ticket) Key() etf.Term {
	return etf.Tuple{messageTag, t.Kind, t.Append(nil), []byte(t.ID)}
}

// Earlier iterates over the earlier messages of the sequence, from the latest.
func (t Ticket) Earlier() iter.Seq[Ticket] {
	return func(yield func(Ticket) bool) {
		earlier := t
		for count := min(t.Count, MaxSequence); count > 0; count-- {
			earlier.Count = count - 1
			if !yield(earlier) {
				return
			}
		}
	}
}

// String returns the form that users see and store: the position, the kind and the id in
// hexadecimal, separated by dots.
func (t Ticket) String() string {
	return hex.EncodeToString(t.Append(nil)) + "." + hex.EncodeToString([]byte(t.Kind)) + "." + hex.EncodeToString([]byte(t.ID))
}

// ParseTicket is the inverse of Ticket.String.
func ParseTicket(text string) (t Ticket, ok bool) {
	var parts [3][]byte
	for i, part := range strings.SplitN(text, ".", len(parts)) {
		parts[i], _ = hex.DecodeString(part) // the comparison below finds any error
	}
	t.Position, ok = ParsePosition(parts[0])
	t.Kind, t.ID = etf.Atom(parts[1]), string(parts[2])
	if !ok || len(t.ID) > MaxIDBytes || termfmt.AtomFault(string(t.Kind)) != "" || t.String() != text {
		return Ticket{}, false
	}
	return t, true
}

// AllMessages returns the prefix of the messages of all kinds.
func AllMessages() etf.Term { return etf.Tuple{messageTag} }

// MessagesOf returns the prefix of the messages to the entities of a kind.
func MessagesOf(kind etf.Term) etf.Term { return etf.Tuple{messageTag, kind} }

// BeforeMessages returns a key that sorts before the messages of a time, and after all earlier
// ones.
func BeforeMessages(kind etf.Term, at int64) etf.Term {
	return etf.Tuple{messageTag, kind, Position{At: at}.Append(nil)}
}

var hasMessageTag, _ = term.Prefix(AllMessages()) // the prefix is valid

// IsMessageKey reports whether a key in the encoding of term.Key begins like that of a message.
func IsMessageKey(key []byte) bool { return hasMessageTag(string(key)) }

// ParseMessageKey parses an encoded key, and reports whether it is that of a message.
func ParseMessageKey(key term.Raw) (Ticket, bool) { return parseTicketKey(key, messageTag) }

// parseTicketKey parses an encoded key that has a tag, and then the parts of a ticket.
func parseTicketKey(key term.Raw, tag etf.Atom) (Ticket, bool) {
	parts, _ := decode(key).(etf.Tuple)
	if len(parts) != 4 || parts[0] != etf.Term(tag) {
		return Ticket{}, false
	}
	if tag == timerTag {
		parts[2], parts[3] = parts[3], parts[2] // that index sorts by entity
	}
	kind, isAtom := parts[1].(etf.Atom)
	encoded, _ := parts[2].([]byte)
	id, isBinary := parts[3].([]byte)
	position, isPosition := ParsePosition(encoded)
	if !isAtom || !isPosition || !isBinary || len(id) > MaxIDBytes {
		return Ticket{}, false
	}
	return Ticket{Kind: kind, ID: string(id), Position: position}, true
}
