package driver

import (
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

func (s *Driver) started() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.core != nil
}

// refresh checks whether nodes or the quorum have changed, and notifies those who wait
// for that.
func (s *Driver) refresh() {
	s.refreshing.Lock() // or the news of another might be replaced by older ones
	var nodes, size int
	var quorum, serves bool
	s.View(func(v machine.View) {
		nodes, size, quorum, serves = len(v.Nodes()), v.Size(), v.Quorum(), v.Serves()
	})
	s.ease()
	s.state.Lock()
	lost, ends := s.quorum && !quorum, s.serving && !serves
	news := quorum != s.quorum || serves != s.serving || nodes != s.nodes
	s.quorum, s.serving, s.nodes = quorum, serves, nodes
	if news {
		close(s.changed)
		s.changed = make(chan struct{})
	}
	events := s.events
	s.state.Unlock()
	s.refreshing.Unlock()
	if lost || ends {
		s.quorumLost(!ends)
	}
	if !news {
		return
	}
	yes := "no"
	if quorum {
		yes = "yes"
	}
	if s.Err() == nil {
		s.Logger().Info(fmt.Sprintf("nodes connected: %d; size of the cluster: %d [quorum:%s]", nodes, size, yes))
	}
	if events != nil {
		events()
	}
}

// tellMissing logs, whenever it changes, which members a cluster without a quorum waits
// for. A name must be missing in two ticks in a row: a node that joins learns of the
// seats from the first member that it is connected to, a moment before it is connected to
// the others.
func (s *Driver) tellMissing() {
	var missing []string
	s.View(func(v machine.View) { missing = v.Missing() })
	s.state.Lock()
	steady := slices.Equal(missing, s.missing)
	news := steady && !slices.Equal(missing, s.named)
	s.missing = missing
	if steady {
		s.named = missing
	}
	s.state.Unlock()
	if news && len(missing) > 0 {
		s.Logger().Warn("no quorum; missing members: " + strings.Join(missing, ", "))
	}
}

// Changed is closed at the next change of the network, the quorum or the
// buckets.
func (s *Driver) Changed() <-chan struct{} {
	s.state.RLock()
	defer s.state.RUnlock()
	return s.changed
}

// NotifyChange wakes the goroutines that wait on Changed.
func (s *Driver) NotifyChange() {
	s.state.Lock()
	close(s.changed)
	s.changed = make(chan struct{})
	s.state.Unlock()
}

// Quorum says whether enough members are connected to this node itself.
func (s *Driver) Quorum() bool { return s.serves(true) }

// Serves says whether this node reaches enough members for requests that rest on no connection.
func (s *Driver) Serves() bool { return s.serves(false) }

// serves says whether there is a quorum for requests; near says that its members have to be connected to this
// node itself.
func (s *Driver) serves(near bool) bool {
	s.state.RLock()
	defer s.state.RUnlock()
	return s.quorum || s.serving && !near
}

// Creation is the Erlang creation of a connected node, or of this one; 0 if it is not
// connected. Without Links it is known only for nodes of the store.
func (s *Driver) Creation(name string) (c uint32) {
	s.View(func(v machine.View) { c = v.Creation(name) })
	return c
}
