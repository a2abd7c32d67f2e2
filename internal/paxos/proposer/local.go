package proposer

import "github.com/paxoskv/paxoskv/internal/paxos"

// BypassLocal starts a new round for each operation that waits for the promise of the local
// acceptor. The node calls it when that promise will be late, and disallows fast puts first (see
// PutFast). The abandoned ballots have not left this node, so they cannot take effect.
func (p *Proposer) BypassLocal(out *paxos.Output) {
	for _, o := range p.sorted() {
		if o.phase == fastPreparing {
			p.prepare(o, out)
		}
	}
}
