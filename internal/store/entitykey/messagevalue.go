package entitykey

import (
	"fmt"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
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
	// origin has the time and the node of a failure.
	origin origin
	// Trace identifies the span of the sender's handler, if any.
	Trace []byte
	// unknown has the fields that a later release has added, which a change keeps.
	unknown term.Map
}

// origin is {Failures, FailedAt, Node}. A host of release 0.6 keeps it when it records a further
// failure, so it applies only while the message has that number of failures.
type origin struct {
	failures uint64
	failedAt int64
	node     string
}

// LastFailure returns the last failed attempt, or zero.
func (m *Message) LastFailure() Failure {
	if m.Failures == 0 {
		return Failure{}
	}
	f := Failure{Failures: m.Failures, Error: m.Error}
	if m.origin.failures == m.Failures {
		f.FailedAt, f.Node = m.origin.failedAt, m.origin.node
	}
	return f
}

// SetOrigin notes the time and the node of the failure that Failures has counted last.
func (m *Message) SetOrigin(failedAt int64, node string) {
	m.origin = origin{m.Failures, failedAt, node}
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
	originField                            = etf.Atom("failed")
)

// Value returns the value of the message. It has the fields of a backoff from the start, so that a
// full cluster can store one.
func (m *Message) Value() etf.Term {
	follows := make(etf.List, len(m.Follows))
	for i, t := range m.Follows {
		follows[i] = []byte(t.String())
	}
	fields := term.Map{
		{Key: requestField, Value: []byte(m.Request)},
		{Key: followsField, Value: follows},
		{Key: timerField, Value: m.IsTimer},
		{Key: failuresField, Value: m.Failures},
		{Key: retryAtField, Value: m.RetryAt},
		{Key: errorField, Value: []byte(m.Error)},
		{Key: traceField, Value: m.Trace},
	}
	if o := m.origin; o.failures > 0 {
		fields = append(fields, term.Pair{Key: originField, Value: etf.Tuple{o.failures, o.failedAt, []byte(o.node)}})
	}
	return append(fields, m.unknown...)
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
	number, isNumber := integer(field.Value)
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
	case originField:
		m.origin, ok = parseOrigin(field.Value), true
	case traceField:
		m.Trace, ok = binary, true
	default:
		m.unknown, ok = append(m.unknown, field), true
	}
	return ok
}

// parseOrigin returns zero for an invalid value, which must not keep the message from running.
func parseOrigin(value any) origin {
	parts, _ := value.(etf.Tuple)
	if len(parts) != 3 {
		return origin{}
	}
	failures, _ := integer(parts[0])
	failedAt, _ := integer(parts[1])
	node, _ := parts[2].([]byte)
	return origin{uint64(max(failures, 0)), failedAt, string(node)}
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
