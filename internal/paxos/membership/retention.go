package membership

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/transfer"
)

// An entry may be stored only by a member that loses its seat, and by one other. So the former
// member retains its records until the members have merged, and is their source if that other disk
// is lost. See "Former members" in docs/internals/protocol.md.

// Retains reports whether this node has no seat, but still has all the state of its former one.
func (m *Member) Retains() bool { return m.done != 0 && !m.cfg.Has(m.self) }

// changeSeat decides what happens to the records before this node adopts c, in which it has another
// seat than now, or none.
func (m *Member) changeSeat(c *paxos.Config, out *paxos.Output) {
	retained := paxos.Epoch(0)
	m.inherited, m.caughtUpInSeat = false, 0
	switch {
	case m.HasLostState(): // it decides that under its next member ID
	case c.Cluster != m.cfg.Cluster && slices.Contains(c.Reset.Sources, m.self):
		m.acceptor.DemoteVotes(out) // votes of the former cluster are copies in this one
	case c.Cluster != m.cfg.Cluster, m.check.standing == paxos.RolledBack:
		m.acceptor.Wipe(out)
	case c.Has(m.self) && c.MergeEpoch(m.self) == 0, c.IsResetSource(m.self): // its records would count at once
		m.acceptor.Wipe(out)
	case c.Has(m.self):
		m.inherited = m.acceptor.Len() > 0
	case m.Retains():
		retained = m.done
	case m.mayVote(m.self):
		retained = m.cfg.Epoch
	}
	m.done = retained
	m.leaveSeat()
}

// releaseRetained discards the records of a spare once the members do not need them. A standby
// keeps them as its copy, and a node that rejoins keeps them for the seat of its former ID.
func (m *Member) releaseRetained(out *paxos.Output) {
	_, older := m.repairSupport()
	discards := m.acceptor.Len() > 0 && (m.role != paxos.Standby || older)
	if m.cfg.Has(m.self) || m.done == 0 && !discards || len(m.Unmerged()) > 0 || !m.Quorum() {
		return
	}
	if m.HasLostState() || containsName(m.cfg.Members(), m.self.Name) {
		return
	}
	if discards {
		if m.awaitRepairs(out) {
			return
		}
		m.acceptor.Wipe(out)
		m.replication.restart()
	}
	m.done = 0
	m.persist(out)
	m.announce(false, out)
}

// awaitRepairs reports whether a connected member may still need a value from this node, and sends
// an IntactRequest to each such member. The members may have merged lost entries while this node,
// which has their values, was down.
func (m *Member) awaitRepairs(out *paxos.Output) (waits bool) {
	for _, n := range m.Up() {
		support := m.Supports(n.Name, paxos.CapDamage)
		if support == paxos.Unsupported || m.peers[n.Name].intactIn == m.cfg.Epoch {
			continue
		}
		waits = true
		if support == paxos.IsSupported {
			m.send(n, paxos.IntactRequest{}, out)
		}
	}
	return waits
}

func (m *Member) onIntactRequest(from paxos.NodeID, out *paxos.Output) {
	if m.HasMerged() && m.acceptor.Damage().Unrepaired == 0 {
		m.send(from, paxos.Intact{}, out)
	}
}

func (m *Member) onIntact(from paxos.NodeID) {
	if m.Connected(from) {
		m.peers[from.Name].intactIn = m.cfg.Epoch
	}
}

// formerSources returns the connected former members that the merge of reader can use.
//
// The members have dropped their marks, so a rollback of their directories would go undetected.
// They are therefore used only instead of a recovery.
func (m *Member) formerSources(reader paxos.NodeID) (sources []transfer.Source) {
	for _, n := range m.Nodes() {
		done := m.doneOf(n)
		if n != m.self && m.present(n) && m.peers[n.Name].hello.Config.Has(n) { // it has yet to learn of its removal
			done = m.peers[n.Name].hello.Config.Epoch
		}
		if !m.cfg.Has(n) && done != 0 && done+1 == m.cfg.MergeEpoch(reader) && m.Supports(n.Name, paxos.CapRepair) != paxos.Unsupported {
			sources = append(sources, transfer.Source{Node: n, Done: done})
		}
	}
	return sources
}

// awaitsFormerMember reports whether a connected member can complete its merge with the help of a
// former one. A recovery waits for that.
func (m *Member) awaitsFormerMember() bool {
	return m.repairs() && slices.ContainsFunc(m.Up(), func(n paxos.NodeID) bool {
		former := m.formerSources(n)
		plan := transfer.Plan{Config: m.cfg, Self: n, Purpose: transfer.Merge}
		return !m.isMerged(n) && len(former) > 0 && plan.Suffice(append(m.memberSources(n), former...))
	})
}

// mayRemove reports whether the entries of a disconnected member stay safe without its seat. It can
// be a source only for the next epoch, and only if it has adopted this one. If that is not certain,
// or an earlier merge is unfinished, a quorum must first have all entries of the earlier epochs.
func (m *Member) mayRemove(n paxos.NodeID) bool {
	if n.IsPlaceholder() {
		return true
	}
	p := m.peers[n.Name]
	canBeSource := p != nil && p.id == n && m.inSameEpoch(n) && len(m.Unmerged()) == 0
	return canBeSource || !m.repairs() || m.isQuorum(m.isCaughtUp)
}
