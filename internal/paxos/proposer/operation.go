package proposer

import (
	"cmp"
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// op is a running operation. Apart from the request and the phase, its state is grouped by the path
// of the protocol that uses it.
type op struct {
	id    paxos.OpID
	req   paxos.Request
	phase phase
	// direct is set if the requests must not be relayed. A quorum has then recently received data
	// from this node and will not suspect it soon, which holders rely on.
	direct bool
	// needsValue is set once a decision has needed the value of a stub.
	needsValue bool

	pendingRequest
	ballotState

	queue      queueState
	read       readState
	fast       fastState
	inspection inspectionState
	contention contentionState
	room       roomState
	share      valueShare
	settle     settleState

	// sentBuf backs req.Sent, which rarely has more than one element. That saves an allocation.
	sentBuf [1]paxos.Rev
}

// pendingRequest is the request whose replies an operation waits for.
type pendingRequest struct {
	// round identifies the request or the delay, so a late reply or timer matches no op. Only the
	// Prepare and the Accept of one ballot share it. It is 0 if the operation expects neither.
	round uint64
	// message is resent to members that have not replied. since is the monotonic time at which it
	// was first sent.
	message paxos.Body
	since   int64
	// resends counts how often the request was resent.
	resends int
}

// ballotState is the state of the current round of Paxos, whether fast or ordinary.
type ballotState struct {
	ballot paxos.Ballot
	// opened and openedAt are the start of the round at ballot, in monotonic and wall-clock time.
	// The wall clock keeps running while the process is suspended.
	opened, openedAt int64
	promises         paxos.Tally[paxos.Promise]
	// plan is what decide has concluded from the promises.
	plan decision
	// proposedAt is the last ballot at which the operation sent an entry.
	proposedAt paxos.Ballot
	accepts    paxos.Tally[struct{}]
}

// queueState is an operation's place in the queue of its key.
type queueState struct {
	// ownsKey is set for the one operation of this node that may run rounds on the key. It stays
	// set between the rounds.
	ownsKey bool
	// joinedAt is the highest ballot counter when the operation joined the queue.
	joinedAt uint64
	// buf backs the queue, which rarely has more than one element. That saves an allocation.
	buf [1]*op
}

// readState is the state of an operation's queries or of its survey.
type readState struct {
	answers paxos.Tally[paxos.Answer]
	// survey is nil unless the operation is a survey.
	survey *surveyState
	// choice is the rttEstimator.choice with which a get or a survey selected a subset of the
	// members; 0 if it has queried all of them.
	choice int
	// collects counts the rounds that a collect has run to bring all members to one ballot.
	collects uint8
	// differs is set once a member has reported another ballot than the local acceptor, so that a
	// ballot-only query cannot succeed. A survey sets it when it asks all members.
	differs bool
	// requeried is set once a get has repeated its query because of a provisional vote.
	requeried bool
}

// fastState is the state of an operation on the fast path.
type fastState struct {
	// rev is the rev of the entry that the current round may propose on the fast path. provisional
	// is set if the round has requested provisional votes for that entry.
	rev         paxos.Rev
	provisional paxos.ProvisionalVote
	// votes has the members that voted for the fast proposal, provisionally or not.
	votes paxos.Tally[struct{}]
	// tried is set once the operation has sent a fast proposal.
	tried bool
	// needsOneVote is set once any further vote completes a fast quorum. The Accept then goes only
	// to the members that replied without a vote.
	needsOneVote bool
	// votedLocally is set if the local acceptor voted through a direct call. The acceptor then
	// reports the entry as learned when it receives Chosen, in the same input.
	votedLocally bool
}

// inspectionState is the state with which a round finds out whether an entry is erasable.
type inspectionState struct {
	replies paxos.Tally[paxos.TieState]
	// tie counts the ties inspected so far, for an entry whose ties are inspected one at a time.
	tie int
	// awaitsAllPromises reports that the rounds of an erasure inspect only after all reachable
	// members have replied: see missedSuspicions.
	awaitsAllPromises bool
}

// contentionState is the state of an operation that competes with other nodes for its key.
type contentionState struct {
	// lostRounds counts the rounds lost to higher ballots, and restarts when a permit is granted.
	lostRounds int
	// missed is set if an entry that the local acceptor lacks was chosen below the current ballot:
	// see Missed.
	missed bool
	permit permitState
}

// roomState is the state of a write's admission against the members' room.
type roomState struct {
	// demand is the room that the admitted entry needs.
	demand capacity.Demand
	// awaitsUntil is the monotonic time at which the write stops waiting for room, and wait is why
	// it has had to wait.
	awaitsUntil int64
	wait        capacity.Wait
	// queriedFirst is set once the write has begun with a query: see queriesFirst.
	queriedFirst bool
}

// settleState links an operation to the changes of its key whose outcome is unknown.
type settleState struct {
	// erased is the last ballot at which a release sent the tombstone of its entry.
	erased paxos.Ballot
	// awaited is set while a get waits in its key's queue until the changes up to that ballot are
	// settled.
	awaited paxos.Ballot
	// blockedBy is the lost entry that has blocked a Settle for which this write waited, or nil.
	blockedBy *paxos.Entry
}

// clear resets a finished operation for reuse. Its tallies keep their memory.
func (o *op) clear() {
	o.read.answers.Start(nil, 0)
	o.promises.Start(nil, 0)
	o.inspection.replies.Start(nil, 0)
	o.accepts.Start(nil, 0)
	o.fast.votes.Start(nil, 0)
	answers, promises, inspected, accepts, fastVotes := o.read.answers, o.promises, o.inspection.replies, o.accepts, o.fast.votes
	*o = op{} // a literal with the tallies would be built on the stack, and copied
	o.read.answers, o.promises, o.inspection.replies, o.accepts, o.fast.votes = answers, promises, inspected, accepts, fastVotes
}

// sorted lists the operations by ID, because outputs must not depend on map order.
func (p *Proposer) sorted() []*op {
	return slices.SortedFunc(maps.Values(p.ops.Items), func(a, b *op) int { return cmp.Compare(a.id, b.id) })
}
