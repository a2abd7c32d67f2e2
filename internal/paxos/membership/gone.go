package membership

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// maxFormerPeers is how many nodes a member remembers that are gone and have no seat. Each
// command that connects for a moment has a name of its own.
const maxFormerPeers = 100

// prunePeers forgets a node that has left, if it has no store and so only came to ask. Of the
// others without a seat it keeps some, for people to see.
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
