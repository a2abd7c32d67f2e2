package lockqueue

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// site is what the two sides of the lock queue share on one node. Otherwise they exchange only
// messages.
type site struct {
	node    *machine.Node
	tracker *confirm.Tracker
	// validity is half of the silence timeout, in milliseconds.
	validity int64
	// lastTimestamp is the node's hybrid logical clock, in microseconds.
	lastTimestamp uint64
}

// turnTimeout is how long a coordinator waits for the end of a turn, and a node for the reply of a
// coordinator, in milliseconds. It is a tenth of the silence timeout.
func (s *site) turnTimeout() int64 { return s.validity / 5 }

// nextTimestamp returns a number above all timestamps and ballot counters that this node has seen.
// Those counters carry the fastest clock to all nodes, so a node with a slow clock gains no
// advantage.
func (s *site) nextTimestamp() uint64 {
	s.lastTimestamp = max(s.lastTimestamp+1, s.node.Counter(), uint64(max(s.node.Now(), 0))*paxos.Micro)
	return s.lastTimestamp
}

// send sends a message to a node that is known to have a lock queue. For any other node it is lost.
func (s *site) send(to paxos.NodeID, m paxos.Body, out *paxos.Output) {
	if cfg := s.node.Member.Config(); s.node.Member.Supports(to.Name, paxos.CapLocks) == paxos.IsSupported {
		out.Send(cfg, s.node.ProposerID(), to, m).Direct = true
	}
}

// isBeingErased reports whether this member has voted to erase the entry rev of a key, or a later
// one.
func (s *site) isBeingErased(key paxos.Key, rev paxos.Rev) bool {
	return !s.node.PendingErasure(key).Less(rev)
}

// isHolderLost reports whether the stored entry of a key is tied to a disconnected member. Other
// nodes need not be connected to every member, so their loss may go unnoticed where the turn is.
func (s *site) isHolderLost(key paxos.Key) bool {
	e := s.node.Acceptor.Entry(key)
	return e.Live() && slices.ContainsFunc(s.node.Member.Config().Members(), func(m paxos.NodeID) bool {
		return !s.isUp(m.Name) && slices.ContainsFunc(e.Ties, func(g paxos.Tie) bool { return g.Node == m.Name })
	})
}

// isUp reports whether a node is a connected member.
func (s *site) isUp(name string) bool {
	return slices.ContainsFunc(s.node.Member.Up(), func(m paxos.NodeID) bool { return m.Name == name })
}

// keysWhere returns the keys whose values match, sorted, because outputs must not depend on map
// order.
func keysWhere[V any](m map[paxos.Key]V, match func(V) bool) (keys []paxos.Key) {
	for key, v := range m {
		if match(v) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}
