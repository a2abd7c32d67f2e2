package membership

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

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

// Merging returns the number of hash slots merged so far and the total. A full merge sums them over
// the sources that it needs. Both are 0 if no merge is running.
func (m *Member) Merging() (read, slots int) {
	switch {
	case m.merge == nil:
		return 0, 0
	case m.replication.pass != nil:
		return paxos.Slots - m.replication.pass.Remaining(), paxos.Slots
	}
	var progress []int
	for _, s := range m.merge.sources {
		progress = append(progress, s.progress())
	}
	slices.Sort(progress)
	for _, n := range progress[max(len(progress)-m.merge.need, 0):] {
		read += n
	}
	return read, m.merge.need * paxos.Slots
}

// Unmerged returns the members that are not known to have merged, or whose standing keeps them from
// voting. They block a resize. A placeholder does not, because its successor merges from the
// members of its own epoch.
func (m *Member) Unmerged() []paxos.NodeID {
	var ns []paxos.NodeID
	for _, s := range m.cfg.Seats {
		if !s.Node.IsPlaceholder() && (!m.isMerged(s.Node) || m.suspended(s.Node)) {
			ns = append(ns, s.Node)
		}
	}
	return ns
}
