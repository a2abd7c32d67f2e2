package proposer

// phase is the state of an operation, named for what the operation waits for. Without failures or
// contention, the phases are:
//
//	get:           querying
//	fast put:      fastPreparing, fastAccepting, accepting
//	ordinary put:  preparing, inspecting (only if states of ties are missing), accepting
//
// A fast put skips fastPreparing if the local promise needs no write, and on a node without a disk
// it usually skips accepting. An ordinary put skips accepting if it finds a chosen entry that
// stays.
//
// Two transitions recur below. To "query" is to enter querying, and to "start a round" is to enter
// the first phase of a put at a new ballot. Either leads to awaitingShare if it expects or receives
// a large value, and the budget has no room. A round also needs the head of the key's queue
// (otherwise queued), the direct connections that the operation requires (postponed) and a
// reachable quorum (backingOff). A write queries first if room is short.
//
// A round is lost once a quorum is impossible, or on a timeout after any rejection. The next phase
// is usually backingOff, and awaitingPermit from the third loss; lose has the exceptions.
//
// The handlers of replies are in onReply, and those of timers in fire. A timeout resends the
// pending request, unless its phase states otherwise or mustAbandon holds. Four events apply to
// many phases. A new configuration restarts a pending request (Adopt). A chosen entry finishes a
// write or makes it query (Learn, Missed). FallBack extends a late query or survey to all members,
// and ends the wait for a fast quorum. Cancel ends any phase.
type phase uint8

// In the phases before querying, an operation has no request pending at the acceptors: see isIdle.
const (
	// awaitingConfig lasts until the node adopts its first configuration. The operation then
	// begins. It is also the phase of a new operation, until begin sets another.
	awaitingConfig phase = iota

	// queued lasts until the operation is the head of its key's queue, and starts a round. A get
	// that is queued behind a Settle queries when that is done. The result of an earlier operation
	// may finish it without a round.
	queued

	// postponed is a wait for direct connections or for room, outside the key's queue. A backoff
	// timer ends it, and the operation joins the queue again.
	postponed

	// backingOff is the delay after a lost round or a failed request for a permit, or while the
	// node lacks a quorum or has too many bytes in flight. The operation stays the head of its
	// key's queue. A backoff timer or a late permit ends the delay, and the operation starts a
	// round. A TakePermit is in no queue, and finishes instead.
	backingOff

	// awaitingPermit lasts until the key's coordinator grants a permit. The operation then starts a
	// round, and a TakePermit finishes. A timer resends the request, and after three resends the
	// next phase is backingOff.
	awaitingPermit

	// awaitingShare lasts until the budget for large values has room (GrantShare). The operation
	// then queries or starts a round, whichever it was about to do.
	awaitingShare

	// awaitingDeadline is the wait of an erasure for a deadline to pass on the clocks of a quorum.
	// A backoff timer ends it, and the erasure queries again.
	awaitingDeadline

	// querying waits for the replies of a quorum to a Query, or of all members for a collect. If
	// they agree on the result, the operation finishes. Otherwise it usually starts a round. An
	// erasure may enter awaitingDeadline instead, and a write without room is postponed.
	querying

	// surveying waits for the replies to a Survey, and then finishes. If the first quorum disputes
	// several keys, it asks all members once. It never starts a round.
	surveying

	// fastPreparing waits for the promise of the local acceptor alone, and has no timer. The next
	// phase is fastAccepting if that promise justifies a new entry, and preparing otherwise. A
	// rejection loses the round, and a stall of the acceptor starts an ordinary one (BypassLocal).
	fastPreparing

	// fastAccepting waits for the other members to vote for the entry in a Prepare. Once a fast
	// quorum lacks only one vote, the next phase is accepting. If too few members vote in time, a
	// provisional proposal continues in preparing. Any other starts a new round, unless all have
	// replied: a rejection then loses the round, and their promises may finish the operation.
	fastAccepting

	// preparing is phase 1 of Paxos, and waits for the promises of a quorum. The next phase is
	// inspecting if the states of ties are missing. Otherwise decide either finishes the operation
	// or selects the entry for accepting. An erasure may wait for further promises, to find a
	// quorum of suspicions.
	preparing

	// inspecting waits for the members' states of the ties of the entry that phase 1 has found.
	// After the last reply or a timeout, the round inspects the next tie, or decide continues it as
	// in preparing. An erasure that has missed suspicions starts a new round.
	inspecting

	// accepting is phase 2 of Paxos, and waits for the votes of a quorum, or for the last vote of a
	// fast quorum. The entry is then chosen, and the operation finishes, or queries again if it is
	// a collect.
	accepting

	// ended is final. The op is reused after the current input.
	ended
)

// isIdle reports whether an operation in this phase waits for something other than the acceptors.
func (ph phase) isIdle() bool {
	return ph == awaitingConfig || ph == queued || ph == awaitingShare || ph.isDelay()
}

// isDelay reports whether this is an idle phase that a timer ends at the latest.
func (ph phase) isDelay() bool {
	return ph == postponed || ph == backingOff || ph == awaitingPermit || ph == awaitingDeadline
}
