package membership

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Of two clusters that were meant to be one, the younger was bootstrapped by mistake, and lacks the
// keys of the older. Both sides order the clusters in the same way, so only one considers itself
// the younger.

// maxClockLead is how far in the future a bootstrap may seem to be because of a wrong clock, in
// seconds.
const maxClockLead = 24 * 60 * 60

// InOlderCluster returns those of the named nodes that belong to an older cluster than this node's,
// in order. A node counts until it reports another cluster, also while it is disconnected: this
// node's cluster does not gain the missing keys when the other one restarts.
func (m *Member) InOlderCluster(now int64, names []string) (nodes []string) {
	for _, name := range m.names {
		if precedes(&m.peers[name].hello.Config, m.cfg, now) && slices.Contains(names, name) {
			nodes = append(nodes, name)
		}
	}
	return nodes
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
