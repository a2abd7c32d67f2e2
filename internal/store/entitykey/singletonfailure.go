package entitykey

import (
	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

// SingletonFailureTag is the tag of the key of a SingletonFailure.
const SingletonFailureTag = etf.Atom("paxos_kv_singleton_failure")

// The phases in the key of a SingletonFailure.
const startPhase, crashPhase = etf.Atom("start"), etf.Atom("crash")

// SingletonFailure is one recent failure of a singleton. The value of its key is the ErrorText of
// the cause, as a binary.
type SingletonFailure struct {
	Name etf.Term
	// At is the time of the failure in Unix milliseconds.
	At int64
	// IsCrash reports that the instance had started.
	IsCrash bool
}

// Key returns {paxos_kv_singleton_failure, Name, At, start | crash}.
func (f SingletonFailure) Key() etf.Term {
	if f.IsCrash {
		return etf.Tuple{SingletonFailureTag, f.Name, f.At, crashPhase}
	}
	return etf.Tuple{SingletonFailureTag, f.Name, f.At, startPhase}
}

// ParseSingletonFailure parses an encoded result of Key.
func ParseSingletonFailure(key term.Raw) (_ SingletonFailure, ok bool) {
	parts, _ := decode(key).(etf.Tuple)
	if len(parts) != 4 {
		return SingletonFailure{}, false
	}
	tag, _ := parts[0].(etf.Atom)
	at, isTime := integer(parts[2])
	phase, _ := parts[3].(etf.Atom)
	return SingletonFailure{Name: parts[1], At: at, IsCrash: phase == crashPhase}, tag == SingletonFailureTag && isTime
}

// ParseSingletonError returns the cause in the encoded value of a SingletonFailure, or "".
func ParseSingletonError(value term.Raw) string {
	cause, _ := decode(value).([]byte)
	return ErrorText(string(cause))
}
