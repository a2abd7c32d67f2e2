package entitykey

import (
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

const (
	rejectedTag = etf.Atom("paxos_kv_entity_rejected")

	// RejectedRetention is how long a rejected message is kept.
	RejectedRetention = 30 * 24 * time.Hour
)

// RejectedKey returns the key that the message has after its rejection. The key is mutable, and
// tied to a deadline. ParseMessage parses its value.
func (t Ticket) RejectedKey() etf.Term {
	return etf.Tuple{rejectedTag, t.Kind, t.Append(nil), []byte(t.ID)}
}

// AllRejected returns the prefix of the rejected messages of all kinds.
func AllRejected() etf.Term { return etf.Tuple{rejectedTag} }

// RejectedOf returns the prefix of the messages that the entities of a kind have rejected.
func RejectedOf(kind etf.Term) etf.Term { return etf.Tuple{rejectedTag, kind} }

var hasRejectedTag, _ = term.Prefix(AllRejected()) // the prefix is valid

// IsRejectedKey reports whether a key in the encoding of term.Key begins like a RejectedKey.
func IsRejectedKey(key []byte) bool { return hasRejectedTag(string(key)) }

// ParseRejectedKey parses an encoded key, and reports whether it is a RejectedKey.
func ParseRejectedKey(key term.Raw) (Ticket, bool) { return parseTicketKey(key, rejectedTag) }

// Rejected returns the message as it is kept after a rejection on a node, at a time in Unix
// milliseconds. LastFailure returns these arguments.
func (m Message) Rejected(reason string, at int64, node string) Message {
	m.Failures++
	m.Error = ErrorText(reason)
	m.SetOrigin(at, node)
	return m
}

// ValueWithin is Value for a rejected message that must take no more room than it did while it was
// pending, with a value of pendingBytes. It has the request, the failures, and as much of the
// reason as fits.
func (m *Message) ValueWithin(pendingBytes int) etf.Term {
	const keyGrowth = len(rejectedTag) - len(messageTag)
	withReason := func(reason string) etf.Term {
		return term.Map{
			{Key: requestField, Value: []byte(m.Request)},
			{Key: failuresField, Value: m.Failures},
			{Key: errorField, Value: []byte(reason)},
		}
	}
	least, _ := term.Encode(withReason("")) // it has only binaries, integers and atoms
	room := max(pendingBytes-keyGrowth-len(least), 0)
	return withReason(ErrorText(m.Error[:min(len(m.Error), room)]))
}

// Retried returns the message that the retry of a rejected one creates. It is due at once.
func (m Message) Retried() Message {
	m.Failures, m.RetryAt, m.Error, m.origin = 0, m.At, "", origin{}
	return m
}
