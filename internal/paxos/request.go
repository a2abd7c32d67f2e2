package paxos

import "slices"

// Kind is the kind of an operation.
type Kind uint8

// The kinds.
const (
	// Put gets a value chosen, unless one is already, and returns the chosen one.
	Put Kind = iota + 1
	// Get returns the chosen value.
	Get
	// Erase erases the entry with a rev if it is down.
	Erase
	// CollectTombstone deletes a chosen tombstone once every member holds it.
	CollectTombstone
	// Release erases the entry with a rev although its ties hold: whoever put it gives it up. One
	// without ties stays.
	Release
	// Settle decides the outcome of the changes that were sent at ballots up to Rev: once it is
	// done, each of them has either taken effect or never will.
	Settle
)

// Request is an operation to run.
type Request struct {
	Kind Kind
	Key  Key
	// Value and Ties are what a Put proposes.
	Value Value
	Ties  []Tie
	// Relayable says that no lost connection can end what it is tied to, not even by way of a key.
	Relayable bool
	// Rev is the entry that an Erase or a Release is for. Lost says that this node knows that a tie of
	// it is gone, or has lost the connection, so a round is worth it at once.
	Rev  Rev
	Lost bool
	// Sent holds the ballots in which this put sent an entry of its own.
	Sent []Rev
	// Window limits the ballots at which a Put may create its entry; zero means no limit.
	Window Window
	// Earlier covers the windows of earlier attempts of this Put whose outcome is unknown.
	Earlier Window
}

// Changes says whether a request begins with a round, as it will change something.
func (r *Request) Changes() bool {
	return r.Kind == Put || r.Kind == Release || r.Kind == Settle || r.Lost
}

// IsRetry reports whether an entry of this Put may exist already, sent by this node or by an
// earlier attempt on another one.
func (r *Request) IsRetry() bool { return len(r.Sent) > 0 || !r.Earlier.IsZero() }

// NeedsDirectQuorum says whether a put takes a quorum that is connected to its node itself: what it is tied to may end because
// connections do.
func (r *Request) NeedsDirectQuorum() bool {
	return !r.Relayable && slices.ContainsFunc(r.Ties, func(g Tie) bool { return g.Kind != TieTime })
}

// OpID identifies an operation of a proposer; its caller chooses it.
type OpID uint64

// Result is the result of an operation.
type Result struct {
	Op   OpID
	Kind ResultKind
	// Entry is the entry that was found, for Found; for NotFound it is the tombstone, if
	// it still exists.
	Entry *Entry
	// Floor is set for NotFound without a tombstone: everything that was chosen and
	// erased before has a rev below it.
	Floor Ballot
	// Mine says that Entry is the one that this put proposed. Past says that another
	// entry has replaced it since; what it had replaced itself is then unknown.
	Mine, Past bool
	// Sent is set for Expired if the put has sent an entry, which may still take effect.
	Sent bool
}

// ResultKind is the kind of a result.
type ResultKind uint8

// The kinds of results.
const (
	// Found: Entry is a live entry that is known to be chosen.
	Found ResultKind = iota + 1
	// NotFound: there is no entry, or a tombstone that is known to be chosen.
	NotFound
	// Indeterminate: the put may have taken effect, and nobody can know.
	Indeterminate
	// Done ends an Erase, a CollectTombstone, a Release and a Settle.
	Done
	// Expired: the put would have to create its entry at a ballot above its Window.
	Expired
)

// TimerKind is the purpose of a timer.
type TimerKind uint8

// The kinds of timers, with their pauses.
const (
	// TimerResend: somewhat longer than a round trip; Attempt counts from 1. The question
	// is sent again to the members that have not answered.
	TimerResend TimerKind = iota + 1
	// TimerBackoff: a random pause that doubles with Attempt, after a lost round.
	TimerBackoff
	// TimerTurn: how long a holder may keep a turn before the next gets it.
	TimerTurn
	// TimerCollect: long enough for the tombstone to reach every member, and several
	// times that if Attempt is 2.
	TimerCollect
)

// Timer has to be returned to Proposer.Fire once its pause is over. It may be returned
// late, or be lost when its proposer ends. A timer that is out of date does nothing.
type Timer struct {
	Kind    TimerKind
	Attempt int
	Op      OpID
	Round   uint64
	Key     Key
}
