package entitykey

import (
	"fmt"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/term"
)

// Message is a durable message: its key, and its parsed value.
type Message struct {
	Ticket
	// Request is the encoded request for the receiver.
	Request term.Raw
	// Follows has the messages that must end first, besides the earlier ones of its sequence.
	Follows []Ticket
	// IsTimer is set if the message must wait for At. Any other is due at once, whatever the
	// sender's estimate of the time was.
	IsTimer bool
	// Failures counts the failed attempts. After one, RetryAt is the time of the next in Unix
	// milliseconds, and Error is the beginning of the cause.
	Failures uint64
	RetryAt  int64
	Error    string
	// Trace identifies the span of the sender's handler, if any.
	Trace []byte
	// unknown has the fields that a later release has added, which a change keeps.
	unknown term.Map
}

// DueAt returns the time of the next attempt, in Unix milliseconds.
func (m *Message) DueAt() int64 {
	if m.Failures > 0 {
		return m.RetryAt
	}
	return m.At
}

// The keys of the map that encodes a Message, besides failuresField.
const (
	requestField, followsField, timerField = etf.Atom("request"), etf.Atom("follows"), etf.Atom("timer")
	retryAtField, errorField, traceField   = etf.Atom("retry_at"), etf.Atom("error"), etf.Atom("trace")
)

// Value returns the value of the message. It has all fields from the start, so that a full cluster
// can store a backoff.
func (m *Message) Value() etf.Term {
	follows := make(etf.List, len(m.Follows))
	for i, t := range m.Follows {
		follows[i] = []byte(t.String())
	}
	return append(term.Map{
		{Key: requestField, Value: []byte(m.Request)},
		{Key: followsField, Value: follows},
		{Key: timerField, Value: m.IsTimer},
		{Key: failuresField, Value: m.Failures},
		{Key: retryAtField, Value: m.RetryAt},
		{Key: errorField, Value: []byte(m.Error)},
		{Key: traceField, Value: m.Trace},
	}, m.unknown...)
}

// ErrForeignMessage protects a value that another program has put under the key of a message.
var ErrForeignMessage = fmt.Errorf("%w: the key of the message has another kind of value; drop the message", status.ErrRefused)

// ParseMessage parses the encoded value of a message. It does not decode the request.
func ParseMessage(t Ticket, value term.Raw) (Message, error) {
	m := Message{Ticket: t, RetryAt: t.At}
	fields, ok := decode(value).(term.Map)
	for _, field := range fields {
		ok = ok && m.parseField(field)
	}
	if !ok || m.Request == nil {
		return Message{}, ErrForeignMessage
	}
	return m, nil
}

func (m *Message) parseField(field term.Pair) (ok bool) {
	name, _ := field.Key.(etf.Atom)
	binary, isBinary := field.Value.([]byte)
	number, isNumber := field.Value.(int64)
	if small, isSmall := field.Value.(int); isSmall {
		number, isNumber = int64(small), true
	}
	switch name {
	case requestField:
		m.Request, ok = binary, isBinary
	case followsField:
		ok = m.parseFollows(field.Value)
	case timerField:
		m.IsTimer, ok = field.Value.(bool)
	case failuresField:
		m.Failures, ok = uint64(number), isNumber && number >= 0
	case retryAtField:
		m.RetryAt, ok = number, isNumber
	case errorField:
		m.Error, ok = string(binary), isBinary
	case traceField:
		m.Trace, ok = binary, true
	default:
		m.unknown, ok = append(m.unknown, field), true
	}
	return ok
}

func (m *Message) parseFollows(value any) bool {
	list, isList := value.(etf.List)
	for _, element := range list {
		text, _ := element.([]byte)
		t, isTicket := ParseTicket(string(text))
		if !isTicket {
			return false
		}
		m.Follows = append(m.Follows, t)
	}
	return isList
}
