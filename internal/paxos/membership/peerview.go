package membership

import "github.com/paxoskv/paxoskv/internal/paxos"

// PeerView is what a member knows about another node.
type PeerView struct {
	// Name is the node's name; ID is its current or last life, zero if it never sent a
	// Hello.
	Name      string
	ID        paxos.NodeID
	Connected bool
}

// Peers lists the connected nodes, and those that were connected and have sent a Hello, by
// name. Others that are gone only came to ask, and there may be many.
func (m *Member) Peers() []PeerView {
	var views []PeerView
	for _, name := range m.names {
		if p := m.peers[name]; p.connected || p.hello.Incarnation != 0 {
			views = append(views, PeerView{Name: name, ID: p.id, Connected: p.connected})
		}
	}
	return views
}

// Merging returns how many slots of state have been merged, and how many there are to
// merge before this node votes; 0 of 0 if it does not have to merge.
func (m *Member) Merging() (read, slots int) {
	if m.merge == nil {
		return 0, 0
	}
	for _, s := range m.merge.sources {
		read += s.progress()
	}
	slots = m.merge.need * paxos.Slots
	return min(read, slots), slots
}

// Unmerged lists the members that still have to merge, as far as this node knows. The
// size cannot change while there is one.
func (m *Member) Unmerged() []paxos.NodeID {
	var ns []paxos.NodeID
	for _, s := range m.cfg.Seats {
		if !m.mayVote(s.Node) || m.suspended(s.Node) {
			ns = append(ns, s.Node)
		}
	}
	return ns
}
