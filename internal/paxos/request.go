package paxos

import "slices"

// Kind is the kind of an operation.
type Kind uint8

// The kinds of operations.
const (
	// Put proposes a value unless one is already chosen, and returns the chosen value.
	Put Kind = iota + 1
	// Get returns the chosen value.
	Get
	// Erase erases the entry that covers a given rev if it is erasable.
	Erase
	// CollectTombstone deletes a chosen tombstone once every member stores it.
	CollectTombstone
	// Release erases an entry on request, although its ties hold. It names the first or the last
	// rev of the tenure, and never erases a permanent entry.
	Release
	// Settle decides the outcome of the changes that were sent at ballots up to Rev: once it is
	// done, each of them has either taken effect or never will.
	Settle
	// Swap replaces the entry with a given rev, and Delete erases it, if it has ties and is not
	// erasable. Otherwise both are a Get. Result.Mine reports that they took effect.
	Swap
	Delete
	// TakePermit waits for a permit on the key, or until the coordinator seems not to reply. The
	// node then keeps the permit for its following operations, until EndPermit.
	TakePermit
	EndPermit
	// SurveyKeys reads many keys with one query, as far as a quorum agrees on them: see Findings.
	SurveyKeys
	// ReadLocal returns the entry with a given rev that the local acceptor holds or remembers, with
	// its value. It needs no quorum. Its result is Done if there is none, or the disk is slow or no
	// longer has the value.
	ReadLocal
	// Reaccept gets the latest entry accepted again with its value, which repairs a member whose
	// vote is damaged. It proposes nothing if that entry is lost.
	Reaccept
)

// Request is an operation to run.
type Request struct {
	Kind Kind
	Key  Key
	// Value and Ties are what a Put or a Swap proposes. A Swap without ties keeps those of the
	// entry, and one with only a deadline keeps the others.
	Value Value
	Ties  []Tie
	// ReplacesTies makes a Swap with only a deadline drop the other ties.
	ReplacesTies bool
	// Permanent makes a Delete treat its entry as permanent although it has ties, so that it
	// succeeds only if every member has lost the value.
	Permanent bool
	// Relayable reports that no lost connection can end any of the ties, not even through a tied
	// key.
	Relayable bool
	// Reclaim makes a Put of a name succeed only if the key's last holder had the same Value.
	// Otherwise it is a Get.
	Reclaim bool
	// Follows, if set, makes a Put conditional: it creates its entry only over the entry with that
	// rev, or if the key has none and no higher tombstone was collected. Otherwise it is a Get.
	Follows *Ballot
	// Relinquished reports that the holder of the name that an Erase or a Release targets will not
	// reclaim it: its process has exited, or the name is unregistered.
	Relinquished bool
	// Rev is the entry that an Erase, Release, Swap or Delete targets. Lost reports that this node
	// knows one of its ties to be gone or suspects it, so the erasure starts with a round instead
	// of a query.
	Rev  Rev
	Lost bool
	// Sent lists the ballots at which this write has sent an entry of its own, and Proposed is the
	// last such entry.
	Sent     []Rev
	Proposed *Entry
	// Window limits the ballots at which a write may create its entry; zero means no limit.
	Window Window
	// Earlier covers the windows of earlier attempts of this write whose outcome is unknown.
	Earlier Window
	// Survey names the keys or the range of a SurveyKeys. Learns makes the node learn the entries
	// that it finds, as it does those of a Get.
	Survey *Survey
	Learns bool
	// WithoutValue allows stubs in the result, so that no member reads a value for it.
	WithoutValue bool
	// CountsLocalValue reports that the caller has reserved memory for the local acceptor's value,
	// which therefore does not count toward Timing.FoundBytes.
	CountsLocalValue bool
	// Class decides whether a full cluster admits a write.
	Class Class
	// Internal marks a write that is never Refused, because reads and backups need it: one of the
	// store's own keys, or the resolution of an intent.
	Internal bool
}

// Swaps reports whether the request is a Swap or a Delete.
func (r *Request) Swaps() bool { return r.Kind == Swap || r.Kind == Delete }

// Writes reports whether the request is a write: it creates an entry of its own, and reports
// whether that took effect.
func (r *Request) Writes() bool { return r.Kind == Put || r.Swaps() }

// ExpectsWrite reports whether the request is expected to write, and therefore starts with a round
// instead of a query.
func (r *Request) ExpectsWrite() bool {
	return r.Writes() || r.Kind == Release || r.Kind == Settle || r.Kind == Reaccept || r.Lost
}

// IsRetry reports whether an entry of this write may exist already, sent by this node or by an
// earlier attempt on another one.
func (r *Request) IsRetry() bool { return len(r.Sent) > 0 || !r.Earlier.IsZero() }

// NeedsDirectQuorum reports whether a put needs direct connections to a quorum, because lost
// connections can end its ties.
func (r *Request) NeedsDirectQuorum() bool {
	return !r.Relayable && slices.ContainsFunc(r.Ties, func(g Tie) bool { return g.Kind != TieTime })
}

// OpID identifies an operation of a proposer; its caller chooses it.
type OpID uint64

// Result is the result of an operation.
type Result struct {
	Op   OpID
	Kind ResultKind
	// Entry is the live entry for Found. For NotFound it is the tombstone, unless that was
	// collected. For a Release it is the entry that stays because the request named a rev in the
	// middle of its tenure, or nil.
	Entry *Entry
	// Floor is set for NotFound without a tombstone. Every entry of the key that was chosen and
	// erased has a lower rev.
	Floor Ballot
	// Mine reports that this write took effect. Replaced reports that its Entry has since been
	// replaced; the predecessor is then unknown.
	Mine, Replaced bool
	// Sent is set for Expired, Damaged and Refused if the operation has sent a change, which may
	// still take effect.
	Sent bool
	// OlderNode is set for Damaged if a connected node prevents the Delete of a permanent entry,
	// because it is not known to have CapDamage.
	OlderNode string
	// Findings is the result of a SurveyKeys, or nil if no quorum has served it.
	Findings *Findings
}

// Latest returns the state that a round has found, for Request.Follows.
func (r Result) Latest() Ballot {
	if r.Entry != nil {
		return r.Entry.Rev
	}
	return r.Floor
}

// ResultKind is the kind of a result.
type ResultKind uint8

// The kinds of results.
const (
	// Found means that Entry is live and known to be chosen.
	Found ResultKind = iota + 1
	// NotFound means that the key has no entry, or a tombstone that is known to be chosen.
	NotFound
	// Indeterminate means that the write may or may not have taken effect.
	Indeterminate
	// Done is the result of every operation other than a write and a Get.
	Done
	// Expired means that the write would have to create its entry at a ballot above its Window.
	Expired
	// Full means that no quorum has room for the entry of the write, which was not sent.
	Full
	// Damaged means that the operation needs the value of Entry, which is lost. Entry may not be
	// chosen. The operation has changed nothing, unless Sent is set.
	Damaged
	// Refused means that the cluster accepts no writes, because it has met an older one. The write
	// has changed nothing, unless Sent is set.
	Refused
)

// TimerKind is the purpose of a timer.
type TimerKind uint8

// The kinds of timers.
const (
	// TimerResend resends a request to the members that have not replied, after slightly more than
	// a round trip. Attempt counts from 1.
	TimerResend TimerKind = iota + 1
	// TimerBackoff retries after a lost round. Its random delay doubles with Attempt.
	TimerBackoff
	// TimerPermit revokes a permit that was not returned in time.
	TimerPermit
	// TimerCollect starts a collection once the tombstone has had time to reach every member. The
	// delay is longer if Attempt is 2.
	TimerCollect
)

// Timer is a timer that the caller passes to Proposer.Fire after its delay. It may fire late, or
// never if its proposer stops. An outdated timer has no effect.
type Timer struct {
	Kind    TimerKind
	Attempt int
	Op      OpID
	Round   uint64
	Key     Key
}
