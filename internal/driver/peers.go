package driver

import (
	"maps"
	"math"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/peers"
)

// Network compares the connections of the node with what the store knows about them. It
// is called on every event of the network, and on every tick, because events may be lost.
func (s *Driver) Network() {
	if !s.started() {
		return
	}
	fresh, changed := s.peers.Sync()
	lost := false
	s.await(func(n *machine.Node, out *paxos.Output) {
		s.tellApart(n, out)
		lives := s.peers.Connections()
		lost = s.tellDowns(lives, n, out)
		s.tellUps(lives, n, out)
		for name := range lives {
			s.syncCapabilities(n.View(), name) // repeats a request that failed
		}
	})
	if lost {
		s.sweep(math.MaxInt) // the step above has checked only some ties
	}
	w := s.Monitor()
	for _, n := range fresh {
		s.reached(n)
		if w != nil {
			w.Up(n)
		}
	}
	if changed {
		s.refresh()
	}
}

// Heard records that something has come from a node. A connection carries requests before
// the store gets its event, and answers to a node that the store does not know would be
// dropped. No lock that an Event needs may be held.
func (s *Driver) Heard(node string) {
	if !s.Linked(node) {
		s.Network()
	}
}

// tellDowns tells the replica about nodes that it believes to be connected and that are
// not, or that have restarted: these were down in between, whether or not anybody
// noticed. It compares with the current connections while the replica's lock is held,
// because two calls may overtake each other.
func (s *Driver) tellDowns(lives map[string]peers.Connection, core *machine.Node, out *paxos.Output) (lost bool) {
	for _, n := range slices.Sorted(maps.Keys(s.told)) {
		if l, connected := lives[n]; !connected || l.Creation != s.told[n].Creation {
			delete(s.told, n)
			delete(s.capabilityRequests, n)
			lost = true
			core.PeerDown(now(), n, out)
		}
	}
	return lost
}

// tellUps tells it about nodes that it does not know, and about those that reconnected
// without a restart, so that they are greeted.
func (s *Driver) tellUps(lives map[string]peers.Connection, core *machine.Node, out *paxos.Output) {
	for n, l := range lives {
		if told, known := s.told[n]; known && told == l {
			continue
		}
		s.told[n] = l
		core.PeerUp(now(), n, l.Creation, out)
	}
}
