package entitykey

import (
	"encoding/binary"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

const (
	hintTag  = etf.Atom("paxos_kv_entity_due")
	indexTag = etf.Atom("index")

	// Stale is the state of an index that may lack hints. An absent key has the same meaning.
	Stale = etf.Atom("stale")
	// Partial is its state after a repair beside hosts of release 0.4, which put no hints, or
	// one that has found a lost record.
	Partial = etf.Atom("partial")
	// Complete is its state after any other repair.
	Complete = etf.Atom("complete")

	// HintValue is the value of a hint without a Failure.
	HintValue = 0
)

// Hint is a key in the index of the entities that start without a request.
type Hint struct {
	// Wake and Token are those of an Alarm, or 0 for a remembered entity.
	Wake  int64
	Token uint64
	ID    string
}

// Remembered returns the hint of a remembered entity.
func Remembered(id string) Hint { return Hint{ID: id} }

// IsAlarm reports whether the hint is that of an alarm.
func (h Hint) IsAlarm() bool { return h.Wake != 0 }

// AllHints returns the prefix of the hints of all kinds.
func AllHints() etf.Term { return etf.Tuple{hintTag} }

// HintsOf returns the prefix of a kind's hints.
func HintsOf(kind etf.Term) etf.Term { return etf.Tuple{hintTag, kind} }

// positionBytes is the size of the binary with Wake and Token. Large integers are encoded in
// little-endian order, and would not sort by value.
const positionBytes = 16

// Key returns the key of the hint. The keys of a kind sort by Wake.
func (h Hint) Key(kind etf.Term) etf.Term {
	position := make([]byte, positionBytes)
	binary.BigEndian.PutUint64(position, uint64(h.Wake))
	binary.BigEndian.PutUint64(position[8:], h.Token)
	return etf.Tuple{hintTag, kind, position, []byte(h.ID)}
}

// BeforeHints returns a key that sorts before the hints of a time, and after all earlier ones.
func BeforeHints(kind etf.Term, wake int64) etf.Term {
	return Hint{Wake: wake}.Key(kind).(etf.Tuple)[:3]
}

// ParseHint parses an encoded key, and reports whether it is a hint.
func ParseHint(key term.Raw) (Hint, bool) {
	_, hint, ok := ParseHintKey(key)
	return hint, ok
}

// ParseHintKey is ParseHint that also returns the kind.
func ParseHintKey(key term.Raw) (etf.Atom, Hint, bool) {
	parts, _ := decode(key).(etf.Tuple)
	if len(parts) != 4 || parts[0] != etf.Term(hintTag) {
		return "", Hint{}, false
	}
	kind, isAtom := parts[1].(etf.Atom)
	position, _ := parts[2].([]byte)
	id, isBinary := parts[3].([]byte)
	if !isAtom || len(position) != positionBytes || !isBinary || len(id) > MaxIDBytes {
		return "", Hint{}, false
	}
	wake, token := binary.BigEndian.Uint64(position), binary.BigEndian.Uint64(position[8:])
	return kind, Hint{Wake: int64(wake), Token: token, ID: string(id)}, true
}

// IndexKey returns the key with the state of a kind's index. It has the prefix that hosts watch.
func IndexKey(kind etf.Term) etf.Term { return etf.Tuple{hostTag, kind, indexTag} }

// IsIndexKey reports whether an encoded key is a result of IndexKey.
func IsIndexKey(key term.Raw) bool {
	parts := open(key, 3)
	return len(parts) == 3 && decode(parts[0]) == etf.Term(hostTag) && decode(parts[2]) == etf.Term(indexTag)
}

var hasHintTag, _ = term.Prefix(AllHints()) // the prefix is valid

// IsHintKey reports whether a key in the encoding of term.Key begins like a hint.
func IsHintKey(key term.Raw) bool { return hasHintTag(string(key)) }

// IsDerived reports whether a key in the encoding of term.Key belongs to an index, which hosts
// rebuild from the records.
func IsDerived(key term.Raw) bool { return IsHintKey(key) || IsIndexKey(key) }
