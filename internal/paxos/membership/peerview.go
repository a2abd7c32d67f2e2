package membership

import "github.com/paxoskv/paxoskv/internal/paxos"

// PeerView is the status of a peer, for reports.
type PeerView struct {
	// Name is the node name. ID is its current or last member ID, or zero if it has sent no Hello.
	Name      string
	ID        paxos.NodeID
	Connected bool
}

// Peers returns the connected nodes, and the disconnected ones that have sent a Hello, sorted by
// name. Other disconnected nodes were only clients, and may be many.
func (m *Member) Peers() []PeerView {
	var views []PeerView
	for _, name := range m.names {
		if p := m.peers[name]; p.connected || p.hello.Incarnation != 0 {
			views = append(views, PeerView{Name: name, ID: p.id, Connected: p.connected})
		}
	}
	return views
}

// Merging returns the number of hash slots merged so far and the total, summed over the required
// sources. Both are 0 if no merge is running.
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

// Unmerged returns the members that are not known to have merged, or whose standing keeps them from
// voting. They block a resize.
func (m *Member) Unmerged() []paxos.NodeID {
	var ns []paxos.NodeID
	for _, s := range m.cfg.Seats {
		if !m.mayVote(s.Node) || m.suspended(s.Node) {
			ns = append(ns, s.Node)
		}
	}
	return ns
}
