package bucket

import (
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// Held returns the number of records in the local acceptor, how many of them are tombstones, and
// the number of ties that it tracks.
func (s *Store) Held() (records, tombstones, ties int) {
	s.Driver.View(func(v machine.View) { records, tombstones, ties = v.Held() })
	return records, tombstones, ties
}

// Overhead returns what the local acceptor stores besides entries: the number of records with only
// a promise, and the size of the change log in bytes.
func (s *Store) Overhead() (promises, changes int) {
	s.Driver.View(func(v machine.View) { promises, changes = v.Overhead() })
	return promises, changes
}

// Supports reports whether a directly connected node of the store, or this node, has a capability.
func (s *Store) Supports(node string, c paxos.Capability) (support paxos.Support) {
	s.Driver.View(func(v machine.View) { support = v.Supports(node, c) })
	return support
}

// Reached returns the current configuration, which is nil before bootstrap, and the members that
// this node can reach directly or through a relay.
func (s *Store) Reached() (cfg *paxos.Config, up []paxos.NodeID) {
	s.Driver.View(func(v machine.View) { cfg, up = v.Config(), v.Reached() })
	if cfg == nil || cfg.Epoch == 0 {
		cfg = nil
	}
	return cfg, up
}

// BallotClock returns what a client needs to choose the paxos.Window of a put on this node: the
// highest ballot counter so far, and the time of day in microseconds. The next ballot is at or
// above both.
func (s *Store) BallotClock() (counter uint64, micros int64) {
	s.Driver.View(func(v machine.View) { counter = v.Counter() })
	return counter, time.Now().Truncate(time.Millisecond).UnixMicro()
}

// Counter returns the highest ballot counter that this node has drawn or observed. Later puts have
// higher revs.
func (s *Store) Counter() (counter uint64) {
	s.Driver.View(func(v machine.View) { counter = v.Counter() })
	return counter
}
