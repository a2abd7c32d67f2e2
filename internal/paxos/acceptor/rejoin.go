package acceptor

import "github.com/paxoskv/paxoskv/internal/paxos"

// Rejoin continues under another member ID. The records stay, but count only after a merge.
func (a *Acceptor) Rejoin(self paxos.NodeID, out *paxos.Output) {
	a.self = self
	out.Writes = append(out.Writes, paxos.Write{Kind: paxos.WriteSelf, Self: &self})
}
