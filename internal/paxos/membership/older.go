package membership

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Of two clusters that were meant to be one, the younger was bootstrapped by mistake, and lacks the
// keys of the older. Both sides order the clusters in the same way, so only one considers itself
// the younger. Its nodes refuse the writes of clients, and still serve reads and backups.
//
// A node that finds the older cluster repeatedly sends its configuration to the other nodes of its
// own cluster. A member forwards such a report to the spares, which may be connected only to the
// members. No report is forwarded in a circle, so all expire once their cause is gone.

const (
	// maxClockLead is how far in the future a bootstrap may seem to be because of a wrong clock, in
	// seconds.
	maxClockLead = 24 * 60 * 60
	// olderReportLife is how long a report of an older cluster counts, in multiples of
	// Timing.HelloInterval.
	olderReportLife = 5
)

// older is what this node knows of a cluster that is older than its own.
type older struct {
	// nodes are those of its nodes that this node has found itself. found is their configuration,
	// or nil if there are none.
	found *paxos.Config
	nodes []string
	// reported is its configuration according to a node of this cluster, or nil. expires is the
	// value of Member.helloResends at which that report ends.
	reported *paxos.Config
	expires  int
}

// RefusesWrites reports whether this node's cluster has met an older one.
func (m *Member) RefusesWrites() bool { return m.older.found != nil || m.older.reported != nil }

// InOlderCluster returns, in order, the nodes of an older cluster that this node has found, or else
// the members of one that was reported to it. It returns nil unless RefusesWrites.
func (m *Member) InOlderCluster() []string {
	if m.older.found == nil && m.older.reported != nil {
		return paxos.Names(m.older.reported.Members())
	}
	return m.older.nodes
}

// FindOlderCluster updates the result of RefusesWrites. Call it after each input of the member. now
// is the wall clock.
//
// A seed counts until it reports another cluster, also while it is disconnected: this node's
// cluster does not gain the missing keys when the other one restarts.
func (m *Member) FindOlderCluster(now int64) {
	o := &m.older
	if len(m.foreign) == 0 && o.found == nil {
		return
	}
	o.found, o.nodes = nil, nil
	for _, name := range m.names {
		p := m.peers[name]
		c := &p.hello.Config
		if precedes(c, m.cfg, now) && (p.connected || slices.Contains(m.seeds, name)) && !m.hasEnded(p) {
			o.found, o.nodes = c, append(o.nodes, name)
		}
	}
}

// hasEnded reports whether a peer is a spare of another cluster that can never have a quorum again:
// too many of its members have restarted, and this node's cluster is in-memory.
func (m *Member) hasEnded(p *peer) bool {
	c := &p.hello.Config
	mayHaveState := slices.DeleteFunc(c.Acceptors(), m.hasRestarted)
	return !m.hasPersistentMember() && !c.Has(p.id) && len(mayHaveState) < c.Quorum()
}

// onConfigChosen adopts a configuration, or takes it as the report of an older cluster.
func (m *Member) onConfigChosen(now int64, env paxos.Envelope, c *paxos.Config, out *paxos.Output) {
	m.adoptIfNewer(env.From, c, out)
	if env.Cluster == m.cfg.Cluster && precedes(c, m.cfg, now) {
		m.older.reported, m.older.expires = c, m.helloResends+olderReportLife
	}
}

// reportOlderCluster sends the configuration of an older cluster to the nodes of this one, and lets
// a report expire. Call it once per Timing.HelloInterval.
func (m *Member) reportOlderCluster(out *paxos.Output) {
	o := &m.older
	if m.helloResends >= o.expires {
		o.reported = nil
	}
	if !m.RefusesWrites() {
		return
	}
	c, isMember := cmp.Or(o.found, o.reported).Clone(), m.cfg.Has(m.self)
	for _, n := range m.Nodes() {
		isDue := o.found != nil && m.cfg.Has(n) || isMember && !m.cfg.Has(n)
		if n != m.self && isDue && m.peers[n.Name].hello.Config.Cluster == m.cfg.Cluster {
			m.send(n, paxos.ConfigChosen{Config: &c}, out)
		}
	}
}

// precedes reports whether a is the configuration of an older cluster than that of b. A
// re-bootstrap continues its former cluster, so neither of these two precedes the other.
func precedes(a, b *paxos.Config, now int64) bool {
	if a.Cluster == 0 || b.Cluster == 0 || a.Cluster == b.Cluster || a.Cluster == b.Former || b.Cluster == a.Former {
		return false
	}
	x, y := cmp.Or(a.Former, a.Cluster), cmp.Or(b.Former, b.Cluster)
	return cmp.Or(cmp.Compare(bootstrapTime(x, now), bootstrapTime(y, now)), cmp.Compare(x, y)) < 0
}

// bootstrapTime returns the Unix time of a cluster's bootstrap, or 0 if that is in the future. Such
// an ID is random, so the cluster was renamed or is from release 0.1, and is not a new one.
func bootstrapTime(id paxos.ClusterID, now int64) int64 {
	if id.BootstrapTime() > now/1000+maxClockLead {
		return 0
	}
	return id.BootstrapTime()
}
