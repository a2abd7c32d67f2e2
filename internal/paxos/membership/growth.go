package membership

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A cluster of one grows to any size in one step, which fills every new seat: see
// paxos.Config.GrowFromOne. It does not pass through size 2, where the failure of a spare would
// cost the quorum. The step cannot be undone, so it is proposed only with spares that can merge.

// refuseGrowFromOne is refuseResize for a cluster of one.
func (m *Member) refuseGrowFromOne() string {
	if !m.Quorum() {
		return "" // the member may be connected later
	}
	if old, _ := m.Lacking(paxos.CapGrow); old != "" {
		return fmt.Sprintf("%s runs release 0.3 or earlier, with which a cluster of one cannot grow: upgrade it, then retry", old)
	}
	size, nodes := m.resize.target, 1+len(m.spares())
	if nodes >= size {
		return ""
	}
	sole := m.cfg.Seats[0].Node
	remedy := fmt.Sprintf("start %s with size %d that join %s, then retry", m.moreNodes(size-nodes), size, sole.Name)
	if foreign := m.foreignPeers(); len(foreign) > 0 {
		remedy = fmt.Sprintf("restart the nodes of other clusters (%s) without their state, or %s", list(foreign), remedy)
	}
	if sole != m.self {
		remedy += " on " + sole.Name
	}
	return fmt.Sprintf("growing from size 1 to %d needs %d connected nodes, but the cluster has only %d: %s", size, size, nodes, remedy)
}

// spares returns the seatCandidates that suit the cluster, and whose names have no seat.
func (m *Member) spares() []paxos.NodeID {
	members := m.cfg.Members()
	return slices.DeleteFunc(m.seatCandidates(), func(n paxos.NodeID) bool {
		return containsName(members, n.Name) || !m.suitsCluster(n)
	})
}

// moreNodes returns the number of nodes that a resize lacks, and their kind if that matters.
func (m *Member) moreNodes(count int) string {
	if m.hasPersistentMember() {
		return fmt.Sprintf("%d more with a data directory", count)
	}
	return fmt.Sprintf("%d more", count)
}

// foreignPeers returns the names of the connected nodes that belong to another cluster.
func (m *Member) foreignPeers() []string {
	return paxos.Names(slices.DeleteFunc(m.Nodes(), m.present))
}

// wantGrowFromOne returns the step with which a cluster of one grows, once there is a spare for
// each new seat. An uninitialized node does not count, because it may still bootstrap another
// cluster.
func (m *Member) wantGrowFromOne() (step, bool) {
	if m.cfg.Size != 1 || m.resize.target <= 1 {
		return step{}, false
	}
	unready := func(n paxos.NodeID) bool {
		return n != m.self && (!m.inSameEpoch(n) || !m.cfg.Has(n) && m.awaitsRole(n) || m.Supports(n.Name, paxos.CapGrow) != paxos.IsSupported)
	}
	sole, spares := m.cfg.Seats[0].Node, slices.DeleteFunc(m.spares(), unready)
	s := step{name: fmt.Sprint("grow from one ", m.cfg.Epoch), kind: stepGrowFromOne, others: spares}
	return s, m.Quorum() && !unready(sole) && !m.awaitsSpace(sole) && 1+len(spares) >= m.resize.target
}

// chooseNewMembers returns the grown configuration, with spares to which the sole member has
// reported a connection, because merges are not relayed. If they are too few, it refuses the resize
// and returns nil.
func (m *Member) chooseNewMembers(r *configRound, out *paxos.Output) *paxos.Config {
	var connected, unconnected []paxos.NodeID
	r.promises.Each(func(_ paxos.NodeID, p *paxos.ConfigPromise) {
		for _, n := range r.step.others {
			if slices.Contains(p.Connected, n) {
				connected = append(connected, n)
			} else {
				unconnected = append(unconnected, n)
			}
		}
	})
	seats := m.resize.target - 1
	if len(connected) < seats {
		m.endResize(fmt.Sprintf("%s is not connected directly to %s, and %s: restore the connections, then retry",
			m.cfg.Seats[0].Node.Name, list(paxos.Names(unconnected)), mergeRequired), out)
		return nil
	}
	c := m.onlineIfSupported(m.cfg.GrowFromOne(connected[:seats]))
	return &c
}

// awaitsNewMembers reports whether the cluster has grown from one, and a connected member has not
// merged yet. Only the first member can be its source, so the resize is not complete while that one
// is indispensable.
func (m *Member) awaitsNewMembers() bool {
	return m.cfg.GrewFromOne() && slices.ContainsFunc(m.Unmerged(), m.present)
}

// Confirms reports whether this member replies to the requests of holders' nodes. After a resize it
// does so during its merge, which may outlast every earlier confirmation.
func (m *Member) Confirms() bool {
	if m.IsEstablished() {
		return true
	}
	if m.merge == nil || m.suspended(m.self) {
		return false
	}
	return m.cfg.GrewFromOne() && !m.AwaitsFirstMember() || m.formerQuorumHasResized()
}

// IsEstablished reports whether this member votes, and the epochs before its merge epoch can choose
// nothing more. A quorum of an online resize intersects their quorums, so a later epoch proves
// that.
func (m *Member) IsEstablished() bool {
	return m.Voting() && (m.merge == nil || m.cfg.Reset.Epoch < m.cfg.Epoch || m.formerQuorumHasResized())
}

// formerQuorumHasResized reports whether this epoch has only added or removed a seat, and a quorum
// of the former members is known to have adopted it. The former epoch can then erase nothing.
func (m *Member) formerQuorumHasResized() bool {
	isNew := func(s paxos.Seat) bool { return s.Since == m.cfg.Epoch }
	if m.cfg.Reset.Epoch != m.cfg.Epoch || slices.ContainsFunc(m.cfg.Seats, isNew) {
		return false
	}
	adopted := 0
	for _, n := range m.cfg.Reset.Sources {
		if n == m.self || m.present(n) && m.inSameEpoch(n) {
			adopted++
		}
	}
	return adopted >= m.cfg.Reset.Need
}

// AwaitsFirstMember reports whether this node has a seat from a growth from one, and the first
// member is not known to have adopted it. That member may then still erase any entry by itself.
func (m *Member) AwaitsFirstMember() bool {
	if m.merge == nil || !m.cfg.GrewFromOne() {
		return false
	}
	first := m.cfg.Reset.Sources[0]
	return m.peers[first.Name] == nil || !m.inSameEpoch(first)
}

// returnsTo reports whether this node leaves its own cluster of one for c, in which its name has a
// seat. A node that restarts without its state and with size 1 bootstraps before the members of c
// have reconnected. While it stores nothing, it loses nothing by joining them.
func (m *Member) returnsTo(c *paxos.Config) bool {
	hasSeat := slices.ContainsFunc(c.Members(), m.self.Follows) || c.Has(m.self.Placeholder())
	if m.cfg.Size != 1 || !m.cfg.Has(m.self) || c.Size == 1 || !hasSeat {
		return false
	}
	records, _, _ := m.acceptor.Held()
	return records == 0
}

// noteGrowth logs that a node that was started with size 1 needs other options for its next start.
func (m *Member) noteGrowth(c *paxos.Config, out *paxos.Output) {
	if m.size != 1 || !c.GrewFromOne() {
		return
	}
	out.Notes = append(out.Notes, paxos.Note{Warn: !m.isPersistent(), Text: fmt.Sprintf(
		"this node was started with size 1, so it can bootstrap a second cluster if it restarts without its state: "+
			"start it with size %d from now on, and have it join the other members", c.Size)})
}
