package driver

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// Membership returns the current configuration (nil before the first), the members that are
// directly connected, and whether this node votes.
func (d *Driver) Membership() (cfg *paxos.Config, up []paxos.NodeID, voting bool) {
	d.View(func(v machine.View) { cfg, up, voting = v.Config(), v.Up(), v.Voting() })
	if cfg == nil || cfg.Epoch == 0 {
		cfg = nil
	}
	return cfg, up, voting
}
