package store

import (
	"maps"
	"math"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// Network compares the connections of the node with what the store knows about them. It
// is called on every event of the network, and on every tick, because events may be lost.
func (s *Store) Network() {
	if !s.started() {
		return
	}
	fresh, changed := s.connections()
	lost := false
	s.await(func(n *machine.Node, out *paxos.Output) {
		s.tellApart(n, out)
		lives := s.lives()
		lost = s.tellDowns(lives, n, out)
		s.tellUps(lives, n, out)
		for name := range lives {
			s.syncCapabilities(n.Replica, name) // repeats a request that failed
		}
	})
	if lost {
		s.sweep(math.MaxInt) // the step above has checked only some ties
	}
	w := s.currentMonitor()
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
func (s *Store) Heard(node string) {
	s.state.RLock()
	known := node == s.name || s.links[node] != nil
	s.state.RUnlock()
	if !known {
		s.Network()
	}
}

// connections gives each connected node its outbox, a new one if the node has restarted,
// and removes those of the others. It returns which connections are new since the last
// call, and whether anything has changed. If a connection has just ended, ergo may still
// list the node for a moment; it does not count as connected.
func (s *Store) connections() (fresh []string, changed bool) {
	s.state.Lock()
	defer s.state.Unlock()
	lives := make(map[string]life)
	for _, n := range s.node.Nodes() { // with the lock held, so that the later of two calls has the later news
		now := life{}
		if s.wire != nil {
			now.creation, now.serial = s.wire.Link(n)
		}
		if (s.wire == nil || now.serial != 0) && s.node.IsAlive() { // nothing would close a link made after forget
			lives[n] = now
		}
	}
	for n, l := range s.links {
		if now, connected := lives[n]; !connected || now.creation != l.life.creation {
			l.close()
			delete(s.links, n)
			changed = true
		}
	}
	for n, now := range lives {
		switch l := s.links[n]; {
		case l == nil:
			s.links[n] = newLink(s, n, now)
		case l.life != now:
			l.life = now
		default:
			continue
		}
		fresh, changed = append(fresh, n), true
		s.links[n].box.open(s.wayTo(n))
	}
	if changed {
		all := &boxes{of: make(map[string]*outbox, len(s.links))}
		for n, l := range s.links {
			all.of[n], all.all = l.box, append(all.all, l.box)
		}
		s.boxes.Store(all)
	}
	return fresh, changed
}

// lives are the connections now. They are copied, because the node tells those who watch, and they
// look up buckets: state must not be held then.
func (s *Store) lives() map[string]life {
	s.state.RLock()
	defer s.state.RUnlock()
	lives := make(map[string]life, len(s.links))
	for n, l := range s.links {
		lives[n] = l.life
	}
	return lives
}

// tellDowns tells the replica about nodes that it believes to be connected and that are
// not, or that have restarted: these were down in between, whether or not anybody
// noticed. It compares with the current connections while the replica's lock is held,
// because two calls may overtake each other.
func (s *Store) tellDowns(lives map[string]life, node *machine.Node, out *paxos.Output) (lost bool) {
	for _, n := range slices.Sorted(maps.Keys(s.told)) {
		if l, connected := lives[n]; !connected || l.creation != s.told[n].creation {
			delete(s.told, n)
			lost = true
			node.PeerDown(now(), n, out)
		}
	}
	return lost
}

// tellUps tells it about nodes that it does not know, and about those that reconnected
// without a restart, so that they are greeted.
func (s *Store) tellUps(lives map[string]life, node *machine.Node, out *paxos.Output) {
	for n, l := range lives {
		if told, known := s.told[n]; known && told == l {
			continue
		}
		s.told[n] = l
		node.PeerUp(now(), n, l.creation, out)
	}
}
