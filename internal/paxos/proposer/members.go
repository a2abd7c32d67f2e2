package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Adopt switches to a newer configuration. Every running round restarts at a new ballot, because
// votes from different epochs must not be combined. If the cluster ID changes, puts that have sent
// an entry end as indeterminate: the new cluster has no record of what the old one chose or erased.
func (p *Proposer) Adopt(cfg *paxos.Config, out *paxos.Output) {
	if cfg.Cluster == p.cfg.Cluster && cfg.Epoch <= p.cfg.Epoch {
		return
	}
	if cfg.Cluster != p.cfg.Cluster {
		p.leaveCluster(out)
	}
	p.follow(cfg)
	before := p.counter.Highest()
	for _, o := range p.sorted() {
		switch {
		case o.phase == ended:
			continue // it finished together with an earlier operation on its key
		case o.round > before:
			continue // it has started in this epoch, when an earlier operation left its key
		case o.phase.isDelay():
			continue // the backoff or permit continues, and the next round uses a new ballot
		}
		p.cancelRequest(o)
		switch {
		case o.queue.ownsKey:
			p.prepare(o, out)
		case !slices.Contains(p.queues.Items[o.req.Key], o):
			p.begin(o, out)
		case p.first(o.req.Key) == o:
			p.startFirst(o.req.Key, out) // its predecessor ended with the old cluster
		}
	}
}

// leaveCluster ends the puts that may have taken effect in the cluster that this node leaves. The
// operations queued behind them start in the next cluster.
func (p *Proposer) leaveCluster(out *paxos.Output) {
	p.dropSettlements(out)
	for _, o := range p.sorted() {
		if len(o.req.Sent) > 0 {
			out.Results = append(out.Results, paxos.Result{Op: o.id, Kind: paxos.Indeterminate})
			p.end(o, out)
			p.dequeue(o)
		}
	}
}

// follow sets the configuration and the state derived from it.
func (p *Proposer) follow(cfg *paxos.Config) {
	p.cfg, p.members, p.others, p.localMember = cfg, cfg.Acceptors(), nil, paxos.NodeID{}
	for _, n := range p.members {
		if n.Name == p.id.Name {
			p.localMember = n
		} else {
			p.others = append(p.others, n)
		}
	}
	p.rtt.choice = 1 + slices.Index(p.members, p.localMember)
	if p.localMember.IsZero() {
		p.rtt.choice = 1 + int(p.id.Incarnation%1024)
	}
	p.collects.reset()
	p.rtt.follow(p.others, cfg.Quorum()-len(p.members)+len(p.others))
	p.rtt.connect(p.reached)
}

// SetUp sets the directly connected members, including this node if it is one. It also resets the
// reachable members to that list.
func (p *Proposer) SetUp(up []paxos.NodeID) {
	p.up = up
	p.Reach(up)
}

// Reach sets the members that this node can reach, directly or through a relay.
func (p *Proposer) Reach(ns []paxos.NodeID) {
	p.reached = ns
	p.rtt.connect(ns)
}

// IsUp reports whether the named member is directly connected.
func (p *Proposer) IsUp(name string) bool {
	return slices.ContainsFunc(p.up, func(m paxos.NodeID) bool { return m.Name == name })
}

// IsCoordinator reports whether this node is the key's coordinator. It compares names, because a
// member ID can differ from the ID of the node's current incarnation.
func (p *Proposer) IsCoordinator(key paxos.Key) bool {
	return paxos.Coordinator(key, p.up).Name == p.id.Name
}
