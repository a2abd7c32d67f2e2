package linear

import (
	"cmp"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Txn is an operation on any number of keys, which are numbered from 0. It takes effect at one
// moment from Begin to End at which all its conditions hold.
type Txn struct {
	Begin, End int64
	Conditions []Condition
	Writes     []Write
	// IsUnknown marks an operation that takes effect at any time after Begin, or never.
	IsUnknown bool
}

// Condition is a read of a key, or what a result has shown about it.
type Condition struct {
	Key int
	// Value is the key's value, or "" if it has no entry.
	Value paxos.Value
	// InTenure also allows a later value, if the key has had an entry ever since Value.
	InTenure bool
	// IsFalse negates the condition.
	IsFalse bool
}

// Write sets a key, or erases it if Value is "". Values are unique, and contain no white space.
type Write struct {
	Key   int
	Value paxos.Value
}

// tenures is the state of the model. It has the values of each key since its last erasure, oldest
// first, each between two spaces.
type tenures []string

func (c Condition) holdsIn(state tenures) bool {
	tenure, value := state[c.Key], " "+string(c.Value)+" "
	switch {
	case c.Value == "":
		return (tenure == "") != c.IsFalse
	case c.InTenure:
		return strings.Contains(tenure, value) != c.IsFalse
	}
	return strings.HasSuffix(tenure, value) != c.IsFalse
}

func (t Txn) holdsIn(state tenures) bool {
	return !slices.ContainsFunc(t.Conditions, func(c Condition) bool { return !c.holdsIn(state) })
}

// applyTo returns the state after the writes of t.
func (t Txn) applyTo(state tenures) tenures {
	next := slices.Clone(state)
	for _, w := range t.Writes {
		if w.Value == "" {
			next[w.Key] = ""
		} else {
			next[w.Key] += " " + string(w.Value) + " "
		}
	}
	return next
}

// IsSerializable reports whether a history on this number of keys, which are absent at first, is
// strictly serializable. Porcupine can take minutes for that, because it tries every subset of
// the concurrent reads and of the unknown operations that have no effect.
func IsSerializable(keys int, txns []Txn) bool {
	s := orderSearch{txns: slices.Clone(txns), failed: make(map[string]bool)}
	slices.SortStableFunc(s.txns, func(a, b Txn) int { return cmp.Compare(a.latest(), b.latest()) })
	return s.canComplete(make([]byte, len(txns)), make(tenures, keys))
}

// latest returns the last moment at which t can take effect.
func (t Txn) latest() int64 {
	if t.IsUnknown {
		return Never
	}
	return t.End
}

// orderSearch is a depth-first search for a serial order.
type orderSearch struct {
	// txns is sorted by Txn.latest.
	txns []Txn
	// failed has the arguments for which canComplete has returned false.
	failed map[string]bool
}

// canComplete reports whether the remaining operations have a serial order that starts in a state.
// placed[i] is 0 if txns[i] remains.
func (s *orderSearch) canComplete(placed []byte, state tenures) bool {
	first := slices.Index(placed, 0)
	if first < 0 || s.txns[first].IsUnknown {
		return true
	}
	arguments := string(placed) + strings.Join(state, "\n")
	if s.failed[arguments] {
		return false
	}
	for _, i := range s.candidates(placed, state, s.txns[first].End) {
		placed[i] = 1
		if s.canComplete(placed, s.txns[i].applyTo(state)) {
			return true
		}
		placed[i] = 0
	}
	s.failed[arguments] = true
	return false
}

// candidates returns the operations that can be next, among those that begin by a deadline. If one
// only reads, it returns that alone, because placing it now excludes no order of the others.
func (s *orderSearch) candidates(placed []byte, state tenures, deadline int64) (next []int) {
	for i, t := range s.txns {
		if placed[i] != 0 || t.Begin > deadline || !t.holdsIn(state) {
			continue
		}
		if len(t.Writes) == 0 {
			return []int{i}
		}
		next = append(next, i)
	}
	return next
}
