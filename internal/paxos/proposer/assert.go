package proposer

import "github.com/paxoskv/paxoskv/internal/paxos"

// claimBallot records that the operation's ballot carries the planned entry, and asserts that it
// has carried no other. Call it before the entry is first sent.
func (o *op) claimBallot() {
	if o.proposedAt == o.ballot {
		paxos.Violated(paxos.OneEntryPerBallot, "key %.80q, ballot %s, second proposal %s", o.req.Key, o.ballot, o.plan.propose)
	}
	o.proposedAt = o.ballot
}
