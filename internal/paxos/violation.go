package paxos

import "fmt"

// Violation is the value with which the core panics when a local invariant does not hold.
type Violation struct {
	// Invariant is the rule that does not hold, and Detail has the values that show it.
	Invariant, Detail string
}

// Error returns the invariant and the values.
func (v Violation) Error() string {
	return fmt.Sprintf("invariant violated: %s: %s", v.Invariant, v.Detail)
}

// The invariants that a node asserts: see "Assertions" in docs/internals/protocol.md.
const (
	PromiseNeverFalls    = "a promise never falls"
	VoteNotBelowPromise  = "a vote is not below the promise"
	VoteNeverFalls       = "the ballot of a vote never falls"
	OneEntryPerBallot    = "a ballot carries one entry"
	LiveEntryStays       = "a live entry is replaced, never dropped"
	ProvisionalVoteStays = "a provisional vote stays until a vote reaches its ballot"
	CollectedNeverFalls  = "the collected ballot of a slot never falls"
	EpochRises           = "the epoch of a cluster only rises"

	StubIsNeverStored         = "a stub is never accepted or copied, unless it is lost"
	ParkedInputChangesNothing = "an input that lacks a value changes nothing"
)

// Violated panics with a Violation. The caller must not have changed any state or output for the
// offending step. The driver then discards the state machine with its pending output, and stops the
// store.
//
// Callers test the condition themselves, so that the arguments cost nothing while it holds.
func Violated(invariant, format string, args ...any) {
	panic(Violation{Invariant: invariant, Detail: fmt.Sprintf(format, args...)})
}
