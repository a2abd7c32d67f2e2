package command

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// A backup of a cluster that runs, larger than the longest answer of a node, is restored in
// another cluster. That has all keys then, except those that were tied to processes and nodes.
func TestRestoredBackupHasAllKeysExceptProcessAndNodeTies(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c, nodes := cluster.Start(t, 3, cluster.Setup{})
	const many = 300
	long := strings.Repeat("x", 60_000)
	for i := range many {
		cluster.Put(t, nodes[i%3], fmt.Sprint("key ", i), fmt.Sprint(i, long))
	}
	cluster.Put(t, nodes[0], "odd", []byte{0, 255, '"', '\n'})
	cluster.Put(t, nodes[0], "process", 1, cluster.Options{PIDs: cluster.PIDs(nodes[0].Spawn())})
	cluster.Put(t, nodes[0], "tied", 1, cluster.Options{Keys: []any{"odd"}})
	cluster.Put(t, nodes[0], "until", 1, cluster.Options{Until: time.Now().Add(time.Hour)})
	cluster.Program(t) // builds it before the load starts
	p := cluster.StartPutting(t, nodes...)
	p.Progress(1)
	backup, said, status := cluster.OnCluster(t, c, "", "backup")
	p.End()
	require.Zero(t, status, said)
	require.Greater(t, len(backup), 16<<20)
	nodes[1].Kill()
	nodes[2].Kill()

	other, fresh := cluster.Start(t, 3, cluster.Setup{})
	cluster.Put(t, fresh[0], "key 7", "other")
	_, said, status = cluster.OnCluster(t, other, backup[:strings.LastIndex(strings.TrimSpace(backup), "\n")], "restore")
	require.Equal(t, 1, status)
	require.Contains(t, said, "truncated")
	cluster.Gone(t, fresh, "key 1")

	out, said, status := cluster.OnCluster(t, other, backup, "restore")
	require.Equal(t, 6, status, said)
	require.Regexp(t, `"key 7".*different value`, said)
	require.Contains(t, out, notRestored(1, 1))
	for i := range many {
		r, err := fresh[i%3].Get(fmt.Sprint("key ", i))
		require.NoError(t, err)
		if i != 7 {
			require.Equal(t, fmt.Sprint(i, long), r.Value)
		}
	}
	r, err := fresh[1].Get("odd")
	require.NoError(t, err)
	require.Equal(t, []byte{0, 255, '"', '\n'}, r.Value)
	for _, key := range []string{"tied", "until"} {
		_, err = fresh[1].Get(key)
		require.NoError(t, err, key)
	}
	cluster.Gone(t, fresh, "process")
}
