package coord

import (
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Tied is what an entry is tied to.
type Tied struct {
	PIDs    []etf.Pid
	Nodes   []string
	Keys    []any
	Until   time.Time
	Mutable bool
}

// TiedOf decodes the ties of a stored entry.
func TiedOf(ties []paxos.Tie) (t Tied) {
	t.PIDs, t.Nodes, t.Keys, t.Until = bucket.TiedTo(ties)
	t.Mutable = bucket.IsMutable(ties)
	return t
}

// Kinds describes the ties that can erase an entry, for the text interfaces. It names no other key
// or session, to which the reader may have no right.
func (t Tied) Kinds() (kinds []string) {
	if len(t.PIDs) > 0 {
		kinds = append(kinds, "process")
	}
	if len(t.Nodes) > 0 {
		kinds = append(kinds, "node")
	}
	if slices.ContainsFunc(t.Keys, IsSessionKey) {
		kinds = append(kinds, "session")
	}
	if slices.ContainsFunc(t.Keys, func(key any) bool { return !IsSessionKey(key) }) {
		kinds = append(kinds, "key")
	}
	if !t.Until.IsZero() {
		kinds = append(kinds, DescribeDeadline(t.Until))
	}
	return kinds
}

// Lifetime is Kinds, but returns "mutable" or "permanent" instead of nothing.
func (t Tied) Lifetime() []string {
	switch kinds := t.Kinds(); {
	case len(kinds) > 0:
		return kinds
	case t.Mutable:
		return []string{"mutable"}
	}
	return []string{"permanent"}
}

// DescribeDeadline returns the text of a tie to a time.
func DescribeDeadline(t time.Time) string { return "until " + t.UTC().Format(time.RFC3339Nano) }
