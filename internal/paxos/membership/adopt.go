package membership

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// adoptIfNewer adopts a configuration that was chosen, if it is meant for this node: a newer
// one of its own cluster; one of any cluster if this node is fresh; or one of a cluster
// that survivors of its own founded.
func (m *Member) adoptIfNewer(from paxos.NodeID, c *paxos.Config, out *paxos.Output) {
	switch {
	case c.Epoch == 0:
	case c.Cluster == m.cfg.Cluster:
		if c.Epoch > m.cfg.Epoch {
			m.adopt(c, out)
		}
	case m.cfg.Cluster == 0, m.follows(c):
		m.adopt(c, out)
	case m.cfg.Former != c.Cluster || c.Has(from) && !m.cfg.Has(from):
		// A node that will follow as soon as it hears of this cluster is not left alone.
		m.noteForeign(c, out)
	}
}

// follows says whether this node leaves its cluster for c, which survivors of it founded.
// It does if it voted for that, or if it has no seat and so no vote to lose.
func (m *Member) follows(c *paxos.Config) bool {
	if c.Former != m.cfg.Cluster {
		return false
	}
	voted := m.bootstrap.Vote.Config
	return !m.cfg.Has(m.self) && !m.Quorum() || voted != nil && voted.Cluster == c.Cluster
}

// noteForeign logs, once for each, that there is another cluster: two clusters never
// merge.
func (m *Member) noteForeign(c *paxos.Config, out *paxos.Output) {
	if _, known := m.foreign[c.Cluster]; known {
		return
	}
	if len(m.foreign) >= maxFormerPeers { // then each is logged once more
		clear(m.foreign)
	}
	m.foreign[c.Cluster] = struct{}{}
	out.Notes = append(out.Notes, paxos.Note{Warn: true, Text: fmt.Sprintf(
		"met another cluster: %s (members %v), while this node belongs to %s; two clusters never merge, "+
			"restart the nodes of one of them", c.Cluster, c.Members(), m.cfg.Cluster)})
}

// Foreign lists the other clusters that this node has met.
func (m *Member) Foreign() []paxos.ClusterID {
	var ids []paxos.ClusterID
	for id := range m.foreign {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

// adopt changes to a configuration that was chosen. A node that takes a seat starts with
// no records, whatever it held before. The survivors of a refounding keep theirs, because
// nobody else has any.
func (m *Member) adopt(c *paxos.Config, out *paxos.Output) {
	before, was := m.cfg.Seat(m.self)
	seat, is := c.Seat(m.self)
	same := was && is && before.Since == seat.Since && m.cfg.Cluster == c.Cluster
	survivor := c.Cluster != m.cfg.Cluster && slices.Contains(c.Reset.Sources, m.self)
	switch {
	case survivor:
		m.acceptor.DemoteVotes(out) // votes of the former cluster are copies in this one
	case !same:
		m.acceptor.Wipe(out)
	}
	if !same {
		m.done = 0
		m.leaveSeat()
	}
	newCluster := c.Cluster != m.cfg.Cluster
	if newCluster {
		m.bootstrap, m.recoveryBarred, m.former = paxos.ConfigAcceptor{}, 0, m.cfg
	}
	cfg := c.Clone()
	m.noteConfigChange(m.cfg, &cfg, out)
	m.cfg = &cfg
	m.next, m.merge, m.round, m.resize.proposed = paxos.ConfigAcceptor{}, nil, nil, 0
	m.failedRounds, m.preempted, m.backoffUntil = 0, false, 0
	m.adoptMarks(newCluster)
	m.persist(out)
	m.reroute()
	m.startMerge(out)
	out.Adopted = m.cfg
	m.announce(newCluster, out)
}
