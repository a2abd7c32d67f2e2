package proposer

import "github.com/paxoskv/paxoskv/internal/paxos"

// onSuspectsUnsupported falls back to an ordinary round when a member of release 0.1 rejects a
// Prepare with Suspects.
func (p *Proposer) onSuspectsUnsupported(env *paxos.Envelope, key paxos.Key, out *paxos.Output) {
	o := p.first(key)
	if o == nil || o.phase != fastAccepting || env.Cluster != p.cfg.Cluster || env.Epoch != p.cfg.Epoch {
		return
	}
	if m, ok := o.message.(paxos.Prepare); ok && m.Suspects {
		p.prepare(o, out)
	}
}
