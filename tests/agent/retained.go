package agent

import (
	"errors"

	"github.com/paxoskv/paxoskv/internal/store"
)

// Retained is what a node still holds: the remains of keys, and of what they were tied to.
type Retained struct {
	Records      int    // of its acceptor that have an entry
	Promises     int    // those that have none
	Changes      int    // bytes that it remembers of the last changes
	Tombstones   int    // of them, those with a tombstone
	Ties         int    // that its acceptor observes
	Watched      uint64 // processes that its monitor observes
	Monitors     uint64 // monitors that its monitor process has
	ErgoMonitors uint64 // monitors by pid or by name that ergo knows of
	Downs        uint64 // lost ties noticed since the start
	Sweeps       uint64 // of its monitor since the start
}

// Retained returns it.
func (n *Node) Retained(_ struct{}, held *Retained) error {
	h := store.Any("")
	if h == nil {
		return errors.New("the store does not run")
	}
	s := n.node.Stats()
	*held = Retained{Watched: h.Stats.Watched.Load(), Monitors: h.Stats.Monitors.Load(),
		ErgoMonitors: s.MonitorsByPid + s.MonitorsByName, Downs: h.Stats.Downs.Load(), Sweeps: h.Stats.Sweeps.Load()}
	held.Records, held.Tombstones, held.Ties = h.Held()
	held.Promises, held.Changes = h.Remains()
	return nil
}
