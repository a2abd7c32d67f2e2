package store

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// Post sends messages that do not belong to an operation, such as questions of a listing.
func (b *Bucket) Post(messages []paxos.Envelope) { b.store.post(messages) }

// AskMembers sends questions to every other member that is connected. They do not go through relays:
// a member that is asked whether it would miss this node is to hear from it.
func (b *Bucket) AskMembers(questions []paxos.Body) {
	s := b.store
	cfg, _, _ := s.Membership()
	if cfg == nil {
		return
	}
	for _, q := range questions {
		for _, n := range cfg.Members() {
			if n != s.Self() {
				s.peers.Enqueue(n.Name, paxos.Envelope{From: s.ProposerID(), To: n, Cluster: cfg.Cluster, Epoch: cfg.Epoch, Body: q})
			}
		}
	}
	s.submit(input{}, false)
}

// Reached returns the configuration of the cluster, nil before the first, and the members that this node
// reaches with questions, if necessary through relays.
func (s *Store) Reached() (cfg *paxos.Config, up []paxos.NodeID) {
	s.View(func(v machine.View) { cfg, up = v.Config(), v.Reached() })
	if cfg == nil || cfg.Epoch == 0 {
		cfg = nil
	}
	return cfg, up
}

// Membership returns the configuration of the cluster, nil before the first; the members
// that are connected; and whether this node's own votes count.
func (s *Store) Membership() (cfg *paxos.Config, up []paxos.NodeID, voting bool) {
	s.View(func(v machine.View) { cfg, up, voting = v.Config(), v.Up(), v.Voting() })
	if cfg == nil || cfg.Epoch == 0 {
		cfg = nil
	}
	return cfg, up, voting
}
