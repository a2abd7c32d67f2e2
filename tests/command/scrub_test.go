package command

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/badvalue"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestScrubRepairsDamageAndNamesLostKeys(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c := cluster.New(t, cluster.Setup{Size: 2, Disk: t.TempDir()})
	nodes := []*cluster.Shell{c.StartShell(1), c.StartShell(2)}
	nodes[0].Expect("cluster", cluster.ClusterLine(2, 1, 2))
	cluster.OnFirst(t, c, 0, badvalue.Named("healed"), "kv", "set", "healed", "-")
	cluster.OnFirst(t, c, 0, badvalue.Named("doomed"), "kv", "set", "doomed", "-")

	badvalue.Damage(t, "healed", c.Disk(2))
	require.Regexp(t, `node1\S+ +clean .*\nnode2\S+ +repaired +\S+ KiB +1 +1 +0 +0`, cluster.OnFirst(t, c, 0, "", "scrub"))
	findings, table, _ := cluster.Doctor(t, nil, c, c.Cookie(), c.At(1))
	require.Contains(t, findings[0], "all is well")
	require.Regexp(t, `node2\S+ +\d+ \w+ ago +no +1 +1 +0`, table)

	for _, n := range nodes { // no cache may have the value
		require.Zero(t, n.Exit())
		badvalue.Damage(t, "doomed", c.Disk(n.Number))
	}
	nodes = []*cluster.Shell{nodes[0].Restart(), nodes[1].Restart()}
	nodes[0].Expect("cluster", cluster.ClusterLine(2, 1, 2))
	require.Regexp(t, `"result":"unrepaired".*"lost":1,"lost_keys":\[.*doomed`, cluster.OnFirst(t, c, 1, "", "scrub", c.At(2), "-o", "json"))
	findings, _, _ = cluster.Doctor(t, nil, c, c.Cookie(), c.At(1))
	require.Regexp(t, "critical: no reachable node has an intact copy.*doomed", strings.Join(findings, "\n"))

	cluster.OnFirst(t, c, 0, "", "kv", "set", "doomed", "again")
	cluster.OnFirst(t, c, 0, "", "scrub")
	nodes[1].Kill()
	require.Regexp(t, `(?s)node2\S+ +unverified.*node2\S+ does not respond`, cluster.OnFirst(t, c, 1, "", "scrub"))
}

func TestDoctorGivesNextStepForDamagedDirectory(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c := cluster.New(t, cluster.Setup{Size: 1, Disk: t.TempDir()})
	n := c.StartShell(1)
	cluster.OnFirst(t, c, 0, "", "kv", "set", "unreadable-key", "1")
	require.Zero(t, n.Exit())
	paths, err := filepath.Glob(filepath.Join(c.Disk(1), "*"))
	require.NoError(t, err)
	for _, path := range paths {
		content, err := os.ReadFile(path)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(path, bytes.ReplaceAll(content, []byte("unreadable"), []byte("UNREADABLE")), 0o600))
	}
	n.Restart()
	findings, table, _ := cluster.Doctor(t, nil, c, c.Cookie(), c.At(1))
	require.Regexp(t, `^critical: the data directory of node1\S+ is damaged.*backup --from-dir`, findings[0])
	require.Regexp(t, `node1\S+ +damaged`, table)
	require.Contains(t, cluster.OnFirst(t, c, 1, "", "scrub"), "waits to rejoin")
}
