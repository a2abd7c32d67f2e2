package machine

import "github.com/paxoskv/paxoskv/internal/paxos"

// PromiseTokens promises, for every key, all ballots with a counter up to token, as a restart does
// with its reservation. A persistent node also writes a reservation above token. It returns the
// configuration in which the promise was made, or nil if this node does not vote.
func (n *Node) PromiseTokens(now int64, token uint64, out *paxos.Output) *paxos.Config {
	if !n.Member.Voting() {
		return nil
	}
	n.stepMembership(now, out, func(w *paxos.Output) {
		n.Acceptor.PromiseBelow(token + 1)
		if n.persistent {
			n.Member.Reserve(now, n.counter.Highest(), w)
		}
	})
	return n.Member.Config()
}

// TokensDurable reports whether the promise of PromiseTokens survives a restart of this member.
func (n *Node) TokensDurable(token uint64) bool {
	return !n.persistent || n.Acceptor.Reserves(paxos.Ballot{Counter: token})
}
