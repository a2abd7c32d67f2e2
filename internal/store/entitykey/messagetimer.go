package entitykey

import (
	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

const (
	timerTag = etf.Atom("paxos_kv_entity_timer")

	// TimerValue is the value of a TimerKey.
	TimerValue = 0
)

// TimerKey returns the mutable key that lists the message as a timer that its receiver has posted
// itself. Messages sort by time, so a delete finds the entity's timers by these keys. They cannot
// be rebuilt from the messages, which do not name their sender.
func (t Ticket) TimerKey() etf.Term {
	return etf.Tuple{timerTag, t.Kind, []byte(t.ID), t.Append(nil)}
}

// AllTimers returns the prefix of every TimerKey.
func AllTimers() etf.Term { return etf.Tuple{timerTag} }

// TimersOfKind returns the prefix of each TimerKey of a kind.
func TimersOfKind(kind etf.Term) etf.Term { return etf.Tuple{timerTag, kind} }

// TimersOf returns the prefix of each TimerKey of an entity.
func TimersOf(kind etf.Term, id string) etf.Term { return etf.Tuple{timerTag, kind, []byte(id)} }

var hasTimerTag, _ = term.Prefix(AllTimers()) // the prefix is valid

// IsTimerKey reports whether a key in the encoding of term.Key begins like a TimerKey.
func IsTimerKey(key []byte) bool { return hasTimerTag(string(key)) }

// ParseTimerKey parses an encoded key, and reports whether it is a TimerKey.
func ParseTimerKey(key term.Raw) (Ticket, bool) { return parseTicketKey(key, timerTag) }

// IsTimerOf reports whether the message is a timer if that entity posts it.
func (m *Message) IsTimerOf(kind etf.Term, id string) bool {
	return m.IsTimer && m.ID == id && kind == etf.Term(m.Kind)
}
