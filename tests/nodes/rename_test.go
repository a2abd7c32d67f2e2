package nodes

import (
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// rename runs "paxoskv rename" and returns what it says of the cluster.
func rename(t *testing.T, dir string, names map[string]string, flags ...string) string {
	t.Helper()
	args := append([]string{"rename", "--data-dir", dir}, flags...)
	for _, old := range slices.Sorted(maps.Keys(names)) {
		args = append(args, old+"="+names[old])
	}
	out, err := exec.Command(cluster.Program(t), args...).CombinedOutput()
	require.NoError(t, err, string(out))
	_, id, found := strings.Cut(string(out), " in cluster ")
	require.True(t, found, string(out))
	return id
}

// copyDisk copies the disk of a stopped node to where another one has its own.
func copyDisk(t *testing.T, from, to string) {
	t.Helper()
	require.NoError(t, os.CopyFS(to, os.DirFS(from)))
}

// All nodes get other names. With a part of the disks renamed, a majority goes on, and the
// rest is refused until it is renamed too. If the old cluster runs again, from a copy, it
// refuses writes.
func TestRenamedMajorityServesAndRejectsOldNames(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c, nodes := cluster.Start(t, 3, cluster.Setup{Disk: t.TempDir()})
	want := cluster.Put(t, nodes[0], "k", "v")
	cluster.Put(t, nodes[0], "process", 1, cluster.Options{PIDs: cluster.PIDs(nodes[0].Spawn())})
	cluster.Put(t, nodes[0], "node", 1, cluster.Options{Nodes: []string{nodes[1].Name}})
	names := make(map[string]string)
	for i, n := range nodes {
		n.Kill()
		names[n.Name] = c.Name(i + 4)
	}
	for i := range nodes {
		copyDisk(t, c.Disk(i+1), c.Disk(i+4))
	}
	said := cluster.Refused(t, "4", "--data-dir", c.Disk(4))
	require.Contains(t, said, disk.ErrOtherNode.Error())
	require.Contains(t, said, "node rename")

	id := rename(t, c.Disk(4), names)
	require.Equal(t, id, rename(t, c.Disk(5), names))
	moved := []*cluster.Node{c.StartNode(4), c.StartNode(5)}
	c.WaitSeatsOnAll(2, 2, moved...)
	cluster.Holds(t, moved, "k", want)
	cluster.Gone(t, moved, "process")
	cluster.Gone(t, moved, "node")
	after := cluster.Put(t, moved[0], "after", "new")
	require.Contains(t, cluster.Refused(t, "6", "--data-dir", c.Disk(6)), disk.ErrOtherNode.Error())
	require.Equal(t, id, rename(t, c.Disk(6), names))
	moved = append(moved, c.StartNode(6))
	c.WaitReady(moved...)

	for i := range nodes {
		nodes[i] = nodes[i].Restart()
	}
	for _, n := range append(slices.Clone(nodes), moved...) {
		expect.Eventually(t, n.Name+" has a cluster of three, and says that there is another", func() (bool, any) {
			info := n.Cluster()
			return info.Quorum && len(info.Members) == 3 && strings.Contains(n.Log(), "two clusters never combine"), info
		})
	}
	cluster.Gone(t, nodes, "after")
	cluster.Holds(t, nodes, "k", want)
	_, err := nodes[0].Put("after", "old")
	require.ErrorContains(t, err, "older cluster")
	cluster.Holds(t, moved, "after", after)
}
