package membership

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// maxFormerPeers is the number of disconnected non-members that a member remembers. Each
// short-lived command connects under a new name.
const maxFormerPeers = 100

// prunePeers bounds the peer table after the node name has disconnected. It forgets that node at
// once if it never sent a Hello, because it was only a client. It keeps all members, and up to
// maxFormerPeers other nodes for status reports.
func (m *Member) prunePeers(name string) {
	var gone []string
	for _, n := range m.names {
		seat := func(s paxos.Seat) bool { return s.Node.Name == n }
		if !m.peers[n].connected && !slices.ContainsFunc(m.cfg.Seats, seat) {
			gone = append(gone, n)
		}
	}
	switch {
	case !slices.Contains(gone, name):
		return
	case m.peers[name].hello.Incarnation != 0 && len(gone) <= maxFormerPeers:
		return
	case m.peers[name].hello.Incarnation != 0 && gone[0] != name:
		name = gone[0]
	}
	delete(m.peers, name)
	i, _ := slices.BinarySearch(m.names, name)
	m.names = slices.Delete(m.names, i, i+1)
}
