package membership

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// adoptIfNewer adopts a chosen configuration if it is a newer one of this node's cluster, if this
// node is uninitialized, if it follows a re-bootstrap of its cluster, or if it returns from an
// empty cluster of one. It logs any other cluster as foreign.
func (m *Member) adoptIfNewer(from paxos.NodeID, c *paxos.Config, out *paxos.Output) {
	switch {
	case c.Epoch == 0:
	case c.Cluster == m.cfg.Cluster:
		if c.Epoch > m.cfg.Epoch {
			m.adopt(c, out)
		}
	case m.cfg.Cluster == 0, m.follows(c), m.returnsTo(c):
		m.adopt(c, out)
	case m.cfg.Former != c.Cluster || c.Has(from) && !m.cfg.Has(from):
		// A node of the former cluster is not logged if it will follow as soon as it learns of this
		// one.
		m.noteForeign(c, out)
	}
}

// follows reports whether this node leaves its cluster for c, a re-bootstrap of it. It does if it
// voted for c, or if it is a spare of an in-memory cluster without a quorum, and so has nothing to
// lose.
func (m *Member) follows(c *paxos.Config) bool {
	if c.Former != m.cfg.Cluster {
		return false
	}
	voted := m.bootstrap.Vote.Config
	return !m.cfg.Has(m.self) && !m.Quorum() && !m.hasPersistentMember() || voted != nil && voted.Cluster == c.Cluster
}

// noteForeign logs a warning, once per cluster, about another cluster. Two clusters never combine.
func (m *Member) noteForeign(c *paxos.Config, out *paxos.Output) {
	if _, known := m.foreign[c.Cluster]; known {
		return
	}
	if len(m.foreign) >= maxFormerPeers { // bound the memory; each cluster is then logged once more
		clear(m.foreign)
	}
	m.foreign[c.Cluster] = struct{}{}
	out.Notes = append(out.Notes, paxos.Note{Warn: true, Text: fmt.Sprintf(
		"detected another cluster: %s (members %v), while this node belongs to %s; two clusters never combine, "+
			"and the younger one refuses writes, so restart its nodes without their state: see docs/operating/split-cluster.md", c.Cluster, c.Members(), m.cfg.Cluster)})
}

// Foreign returns the IDs of the other clusters that this node has detected, in order.
func (m *Member) Foreign() []paxos.ClusterID {
	var ids []paxos.ClusterID
	for id := range m.foreign {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

// adopt switches to a chosen configuration.
func (m *Member) adopt(c *paxos.Config, out *paxos.Output) {
	if c.Cluster == m.cfg.Cluster && c.Cluster != 0 && c.Epoch <= m.cfg.Epoch {
		paxos.Violated(paxos.EpochRises, "cluster %s, from %d to %d", c.Cluster, m.cfg.Epoch, c.Epoch)
	}
	before, was := m.cfg.Seat(m.self)
	seat, is := c.Seat(m.self)
	same := was && is && before.Since == seat.Since && m.cfg.Cluster == c.Cluster
	if !same {
		m.changeSeat(c, out)
	}
	m.replication.restart()
	newCluster := c.Cluster != m.cfg.Cluster
	if newCluster {
		m.bootstrap, m.former = paxos.ConfigAcceptor{}, m.cfg
		m.replication.caughtUp, m.older.reported = 0, nil
	}
	cfg := c.Clone()
	m.noteConfigChange(m.cfg, &cfg, out)
	previous := m.cfg
	m.cfg = &cfg
	m.next, m.merge, m.round, m.resize.proposed = paxos.ConfigAcceptor{}, nil, nil, 0
	m.failedRounds, m.preempted, m.backoffUntil = 0, false, 0
	m.vacancy.replies, m.vacancy.confirmed, m.isRecoveryBarred = nil, nil, false
	m.adoptMarks(newCluster, previous.Epoch)
	m.adoptCapabilities(previous)
	m.adoptStorages(previous)
	m.persist(out)
	m.reroute()
	m.startMerge(out)
	out.Adopted = m.cfg
	m.announce(newCluster, out)
	if newCluster {
		m.sendHoldings(m.names, out)
	}
}
