package acceptor

import "github.com/paxoskv/paxoskv/internal/paxos"

// Rejoin discards all records and continues under another member ID. Both changes become durable
// together.
func (a *Acceptor) Rejoin(self paxos.NodeID, out *paxos.Output) {
	a.self = self
	a.Wipe(out)
	out.Writes = append(out.Writes, paxos.Write{Kind: paxos.WriteSelf, Self: &self})
}
