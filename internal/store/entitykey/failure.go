package entitykey

import (
	"strings"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

// MaxErrorBytes limits the stored text of an error.
const MaxErrorBytes = 200

// Failure is the last failed attempt of an alarm or a message, or zero.
type Failure struct {
	// Failures counts the failed attempts, including this one.
	Failures uint64
	// Error is the beginning of the cause. It is user text.
	Error string
	// FailedAt is the time of the attempt in Unix milliseconds, and Node is that of its host. Both
	// are zero if a host of release 0.6 has recorded the failure.
	FailedAt int64
	Node     string
}

// ErrorText returns the part of a cause that is stored.
func ErrorText(cause string) string {
	return strings.ToValidUTF8(cause[:min(len(cause), MaxErrorBytes)], "")
}

// The keys of the map in the hint of a failing alarm, besides failuresField and errorField.
const failedAtField, nodeField = etf.Atom("failed_at"), etf.Atom("node")

// HintValue returns the value for the hint of the alarm's next attempt. The record cannot have the
// failure, because hosts of release 0.6 refuse a Meta with an unknown key.
func (f Failure) HintValue() etf.Term {
	if f.Failures == 0 {
		return HintValue
	}
	return term.Map{
		{Key: failuresField, Value: f.Failures},
		{Key: errorField, Value: []byte(f.Error)},
		{Key: failedAtField, Value: f.FailedAt},
		{Key: nodeField, Value: []byte(f.Node)},
	}
}

// ParseHintValue parses the encoded value of a hint, and reports whether it has a failure. It
// ignores the keys that a later release has added.
func ParseHintValue(value term.Raw) (f Failure, isFailing bool) {
	fields, _ := decode(value).(term.Map)
	for _, field := range fields {
		name, _ := field.Key.(etf.Atom)
		binary, _ := field.Value.([]byte)
		number, _ := integer(field.Value)
		switch name {
		case failuresField:
			f.Failures = uint64(max(number, 0))
		case errorField:
			f.Error = ErrorText(string(binary))
		case failedAtField:
			f.FailedAt = number
		case nodeField:
			f.Node = string(binary)
		}
	}
	if f.Failures == 0 {
		return Failure{}, false
	}
	return f, true
}

// integer returns the value of a decoded integer.
func integer(v any) (n int64, ok bool) {
	if small, isSmall := v.(int); isSmall {
		return int64(small), true
	}
	n, ok = v.(int64)
	return n, ok
}
