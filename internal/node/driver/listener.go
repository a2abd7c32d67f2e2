package driver

import "github.com/paxoskv/paxoskv/internal/paxos"

// A Listener connects the driver to the buckets of its node. Its methods must not block, except for
// Survey.
type Listener interface {
	// Learned is called with the entries that a batch of inputs has shown to be chosen, before
	// their callers are woken. The slice is valid only during the call.
	Learned([]paxos.Learned)
	// Unshared is called for each entry of paxos.Output.Unshared.
	Unshared(paxos.ValueRef)
	// Adopted is called when the node has adopted a configuration. Two batches may finish out of
	// order, so it is also called on every Tick, and must read the current configuration itself.
	Adopted()
	// Recall returns the cached permanent entry of a key, or nil. It is called during a step of the
	// state machine, so it must not call the driver.
	Recall(paxos.Key) *paxos.Entry
	// Read begins a get on behalf of the watches, and returns a function that waits for the result.
	// It returns nil if the key's bucket was never started on this node. For a lost entry the
	// result is Found if that is chosen, and otherwise Damaged.
	Read(paxos.Key) (wait func() (paxos.Result, error))
	// SurveyFirst reads the first of some keys, or more, on behalf of the watches, with one survey.
	// It returns for each of those the result that Read would have, or zero if the key needs a get.
	// withoutValues allows stubs.
	SurveyFirst(keys []paxos.Key, withoutValues bool) []paxos.Result
	// IsGeneration reports whether a tie binds an entry to the generation of its bucket. It must
	// not call the driver.
	IsGeneration(paxos.Tie) bool
	// DescribeKey names a key for an operator, on one line.
	DescribeKey(paxos.Key) string
}

// A Scope has the callbacks that all calls of one bucket share. They run during a step of the state
// machine, so they must not block or call the driver.
type Scope struct {
	// Check returns an error if a call must not start.
	Check func() error
	// Cache receives a permanent entry that a call has found on this node without a round.
	Cache func(paxos.Learned)
	// Damaged returns the error of a call whose result is of the kind paxos.Damaged.
	Damaged func(paxos.Key, paxos.Result) error
}
