package txn

import (
	"fmt"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// MaxSteps and MaxBytes limit a transaction, so that it finishes before other requests abort it.
// Size defines which bytes count. MaxSteps also bounds the decoder of records, so older nodes would
// reject those of a higher limit.
const MaxSteps, MaxBytes = 128, 2 << 20

// Kind is the kind of a step.
type Kind uint8

// The kinds of steps.
const (
	// IfRev requires that the key has the entry Rev, or none if Rev is zero.
	IfRev Kind = iota
	// IfHeld requires that the tenure of the key has the fencing token Token.
	IfHeld
	// Set replaces the value and keeps the ties, or creates a mutable entry.
	Set
	// Create creates an entry with Ties, or a mutable one. The key must have none.
	Create
	// Delete erases the entry, if there is one.
	Delete
)

// Writes reports whether a step of this kind changes its key.
func (k Kind) Writes() bool { return k >= Set }

// Step is a condition or a write. Conditions refer to the state before the writes. At most one step
// may write a key.
type Step struct {
	Kind  Kind
	Key   paxos.Key
	Rev   paxos.Rev
	Token uint64
	Value paxos.Value
	Ties  []paxos.Tie
	// IsExempt limits the key of a write and its values only by the limit on values.
	IsExempt bool
	// Refuses, if set, returns why a write must not replace a live entry.
	Refuses func(*paxos.Entry) error
}

// ConditionError reports the first false condition of a transaction.
type ConditionError struct {
	// Step is its position among the steps.
	Step int
	// Err is ErrErased, ErrChanged or ErrNotFound.
	Err error
}

func (e *ConditionError) Error() string {
	return fmt.Sprintf("the condition of step %d is false: %v", e.Step+1, e.Err)
}

func (e *ConditionError) Unwrap() error { return e.Err }

// check returns an error unless the step at a position allows cur, which is nil if the key has no
// entry.
func (s *Step) check(position int, cur *paxos.Entry) error {
	switch {
	case s.Kind == IfHeld && (cur == nil || cur.Since().Counter != s.Token):
		return &ConditionError{position, status.ErrErased}
	case s.Kind == IfRev && cur == nil && !s.Rev.IsZero():
		return &ConditionError{position, status.ErrNotFound}
	case cur == nil:
		return nil
	case s.Kind == Create, s.Kind == IfRev && cur.Rev != s.Rev:
		return &ConditionError{position, status.ErrChanged}
	case s.Refuses != nil && !cur.IsStub(): // with a stub, the transaction is too large anyway
		return s.Refuses(cur)
	}
	return nil
}
