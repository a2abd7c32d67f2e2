package proposer

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// LocalNode is what the proposer uses of the other roles of its node. Apart from the methods of
// LocalAcceptor, all are queries without an effect on the protocol.
type LocalNode interface {
	LocalAcceptor

	// HasQuorum reports whether the node is a voting member and reaches a quorum.
	HasQuorum() bool
	// Outlook returns what a quorum can still store. The proposer calls it once, and the node
	// updates the result in place.
	Outlook() *capacity.Outlook
	// ServesSurveys reports whether a paxos.Survey can be sent to a member.
	ServesSurveys(member string) bool
	// ServesStubs reports whether a request to a member may allow stubs.
	ServesStubs(member string) bool
	// FindOlderNode returns the name of a connected node that is not known to have a capability, or
	// "".
	FindOlderNode(paxos.Capability) string
	// HasLockTurn reports whether a waiter of this node has its turn in the lock queue of a key.
	HasLockTurn(paxos.Key) bool
}

// LocalAcceptor is the acceptor on the proposer's node. The proposer calls it directly, which is
// cheaper than a request and a reply.
type LocalAcceptor interface {
	// Promise, Vote and Read are the equivalents of Prepare, Accept and Query. A promise may have
	// a stub. If the reply must wait for a disk write, or the two roles are in different epochs,
	// they return false and the proposer sends a message instead.
	Promise(key paxos.Key, b paxos.Ballot, out *paxos.Output) (paxos.Promise, bool)
	Vote(m paxos.Accept, out *paxos.Output) bool
	Read(q paxos.Query) (paxos.Answer, bool)
	// Gone marks a tie to a key as gone.
	Gone(paxos.Tie)

	// Entry returns the acceptor's entry or stub of a key, or nil.
	Entry(paxos.Key) *paxos.Entry
	// HasLiveEntry reports whether the acceptor stores a live entry of a key whose ties all hold.
	HasLiveEntry(paxos.Key) bool
	// IsFinal reports whether the acceptor stores a permanent entry of a key that is known to be
	// chosen.
	IsFinal(paxos.Key) bool
	// Retains reports whether the acceptor stores a tombstone that must not be collected yet.
	Retains(paxos.Key) bool
	// HasRoomFor reports whether the acceptor is certain to have room for the entry of a request.
	HasRoomFor(*paxos.Request) bool
	// Stalled reports whether the acceptor's replies wait for a disk that hangs.
	Stalled() bool
}

// BypassLocal starts a new round for each operation that waits for the promise of the local
// acceptor. The node calls it once that acceptor is stalled, so the new rounds are ordinary ones.
// The abandoned ballots have not left this node, so they cannot take effect.
func (p *Proposer) BypassLocal(out *paxos.Output) {
	for _, o := range p.sorted() {
		if o.phase == fastPreparing {
			p.prepare(o, out)
		}
	}
}
