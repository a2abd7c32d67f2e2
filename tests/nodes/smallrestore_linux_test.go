package nodes

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
)

func TestBackupOfFullClusterFitsEqualVolumes(t *testing.T) {
	for name, f := range map[string]filling{
		"short values":     {megabytes: 5, shortValueBytes: 640},
		"long values last": {megabytes: 8, longValues: 2, shortValueBytes: 4000},
	} {
		t.Run(name, func(t *testing.T) {
			source := startFullCluster(t, f)
			backup, said, status := cluster.OnCluster(t, source.Cluster, "", "backup")
			require.Zero(t, status, said)
			for _, n := range source.nodes {
				n.Kill()
			}

			c := startOnVolumes(t, f.megabytes)
			said = cluster.OnFirst(t, c.Cluster, 0, withLongValuesLast(backup), "restore")
			require.Contains(t, said, fmt.Sprintf("restored: %d,", len(source.long)+len(source.short)))

			excess := strings.ReplaceAll(backup, "short", "extra")
			_, said, status = cluster.OnCluster(t, c.Cluster, excess, "restore")
			require.Equal(t, 8, status, "a second copy of the keys must get full: %s", said)
			c.requireUpkeep()
		})
	}
}

// withLongValuesLast reorders the keys of a backup, which lie between its first and last lines.
func withLongValuesLast(backup string) string {
	lines := slices.Collect(strings.Lines(backup))
	slices.SortStableFunc(lines[1:len(lines)-1], func(a, b string) int {
		return len(a)/longValueBytes - len(b)/longValueBytes
	})
	return strings.Join(lines, "")
}

// requireUpkeep checks that each member still serves locks, renewals, reads and deletes.
func (c *fullCluster) requireUpkeep() {
	for i, n := range c.nodes {
		lock, err := n.Put(n.Name, "held", cluster.Options{Nodes: []string{n.Name}, Until: time.Now().Add(time.Minute)})
		require.NoError(c.t, err)
		_, err = n.Renew(n.Name, lock.Rev, cluster.Options{Until: time.Now().Add(time.Hour)})
		require.NoError(c.t, err)
		key := fmt.Sprintf("short%04d", i)
		r, err := n.Get(key)
		require.NoError(c.t, err)
		require.NoError(c.t, n.Delete(key, r.Rev))
		require.NotContains(c.t, n.Log(), "reserve is exhausted")
	}
}
