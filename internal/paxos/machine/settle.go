package machine

import "github.com/paxoskv/paxoskv/internal/paxos"

// Unsettled returns the keys with a prefix on which an indeterminate change of this node may still
// take effect. A get of such a key waits for the outcome.
func (v View) Unsettled(prefix paxos.Key) []paxos.Key { return v.node.proposer.Unsettled(prefix) }
