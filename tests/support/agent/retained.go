package agent

import (
	"errors"

	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Retained counts the state that a node keeps for keys and their ties. Tests use it to detect
// leaks.
type Retained struct {
	Records      int    // acceptor records with an entry
	Promises     int    // acceptor records without an entry
	Changes      int    // bytes in the log of recent changes
	Tombstones   int    // acceptor records with a tombstone
	Intents      int    // intents and records of transactions
	Ties         int    // ties that the acceptor tracks
	Watched      uint64 // processes that the monitor actor tracks
	Monitors     uint64 // ergo monitors that the monitor actor owns
	ErgoMonitors uint64 // all monitors by pid or name in the ergo runtime
	Downs        uint64 // lost ties detected since the node started
	Sweeps       uint64 // sweeps since the node started
}

// Retained returns the node's current counts.
func (n *Node) Retained(_ struct{}, held *Retained) error {
	h := bucket.Any("")
	if h == nil {
		return errors.New("the store does not run")
	}
	s := n.node.Stats()
	*held = Retained{Watched: h.Driver.Stats.Watched.Load(), Monitors: h.Driver.Stats.Monitors.Load(),
		ErgoMonitors: s.MonitorsByPid + s.MonitorsByName, Downs: h.Driver.Stats.Downs.Load(), Sweeps: h.Driver.Stats.Sweeps.Load()}
	held.Records, held.Tombstones, held.Ties = h.Held()
	held.Promises, held.Changes = h.Overhead()
	h.Driver.View(func(v machine.View) { held.Intents = len(v.Intents()) })
	return nil
}
