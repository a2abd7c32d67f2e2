package bucket

import (
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// Held returns how many records the node's acceptor has, how many of them are tombstones,
// and how many ties it watches.
func (s *Store) Held() (records, tombstones, ties int) {
	s.View(func(v machine.View) { records, tombstones, ties = v.Held() })
	return records, tombstones, ties
}

// Overhead are what a member keeps besides entries: how many records are promises only, and how
// many bytes it remembers of the last changes, for watches.
func (s *Store) Overhead() (promises, changes int) {
	s.View(func(v machine.View) { promises, changes = v.Overhead() })
	return promises, changes
}

// Holds returns the entry with a rev if this node's acceptor holds it, or nil.
func (s *Store) Holds(key paxos.Key, rev paxos.Rev) (e *paxos.Entry) {
	s.View(func(v machine.View) { e = v.Holds(key, rev) })
	return e
}

// Supports reports whether a directly connected node of the store, or this node, has a capability.
func (s *Store) Supports(node string, c paxos.Capability) (support paxos.Support) {
	s.View(func(v machine.View) { support = v.Supports(node, c) })
	return support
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

// BallotClock returns what a client needs to choose the paxos.Window of a put on this node: the
// highest ballot counter so far, and the time of day in microseconds. The next ballot is at or
// above both.
func (s *Store) BallotClock() (counter uint64, micros int64) {
	s.View(func(v machine.View) { counter = v.Counter() })
	return counter, time.Now().Truncate(time.Millisecond).UnixMicro()
}
