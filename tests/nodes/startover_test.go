package nodes

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// startPersistentThree returns three persistent members that all have the key balance.
func startPersistentThree(t *testing.T) (*cluster.Cluster, []*cluster.Shell) {
	c := cluster.New(t, cluster.Setup{Disk: t.TempDir()})
	s := cluster.StartShells(t, c, 1, 2, 3)
	cluster.Script(t, s[0], "put balance 100", "{ok,100}")
	return c, s
}

func killAll(shells ...*cluster.Shell) {
	for _, s := range shells {
		s.Kill()
	}
}

func findingsOf(t *testing.T, c *cluster.Cluster, numbers ...int) string {
	found, _, _ := cluster.Doctor(t, nil, c, c.Cookie(), cluster.Addresses(c, numbers...)...)
	return strings.Join(found, "\n")
}

func TestAddedNodesWaitForStoppedMembers(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c, s := startPersistentThree(t)
	killAll(s...)
	fourth, site := startWithSite(t, c, 4)
	c.StartShell(5)
	site.Says("/readyz?verbose", http.StatusServiceUnavailable, "have not replied", cluster.Name(1), "Start those nodes")
	expect.Logged(t, fourth, `have not replied" peer=`+cluster.Name(1))
	require.Regexp(t, "critical: .* waiting: bootstrap blocked.*--ignore-refusals", findingsOf(t, c, 4, 5))

	c.StartShell(1)
	c.StartShell(2)
	site.Says("/metrics", http.StatusOK, "paxoskv_has_quorum 1")
	fourth.Expect("get balance", "{ok,100}")
}

func TestMajorityWithEmptyDirectoriesWaitsForOperator(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c, s := startPersistentThree(t)
	unmounted := t.TempDir()
	startWithEmptyMajority := func() {
		killAll(s...)
		for _, number := range []int{2, 3} {
			require.NoError(t, os.Rename(c.Disk(number), filepath.Join(unmounted, cluster.Name(number))))
		}
		var site cluster.Site
		s[0], site = startWithSite(t, c, 1)
		s[1], s[2] = c.StartShell(2), c.StartShell(3)
		site.Says("/readyz?verbose", http.StatusServiceUnavailable, "without their state", cluster.Name(2), "--from-dir")
		expect.Logged(t, s[0], `without their state" peer=`+cluster.Name(3))
		require.Regexp(t, "critical: .*no quorum.*empty or missing data directory.*--from-dir", findingsOf(t, c, 1, 2, 3))
	}

	startWithEmptyMajority()
	killAll(s[1:]...)
	for _, number := range []int{2, 3} {
		require.NoError(t, os.RemoveAll(c.Disk(number)))
		require.NoError(t, os.Rename(filepath.Join(unmounted, cluster.Name(number)), c.Disk(number)))
	}
	s[1] = c.StartShell(2)
	s[0].Expect("get balance", "{ok,100}")
	s[0].Expect("put order 7", "{ok,7}") // node 1 is in the only quorum, so its salvage has this key
	s[2] = c.StartShell(3)

	startWithEmptyMajority()
	killAll(s...)
	const incomplete = 9
	backup, errs, status := cluster.Command{}.Run(t, "backup", "--from-dir", c.Disk(1))
	require.Equal(t, incomplete, status, errs)
	for number := 1; number <= 3; number++ {
		require.NoError(t, os.RemoveAll(c.Disk(number)))
	}
	s = cluster.StartShells(t, c, 1, 2, 3)
	cluster.OnFirst(t, c, 0, backup, "restore")
	s[2].Expect("get order", "{ok,7}")
}

func TestMemberWithoutDirectoryDoesNotRegainItsSeat(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c, nodes := cluster.Start(t, 3, cluster.Setup{Disk: t.TempDir()})
	nodes[2].Kill()
	c.StartNode(3, inMemoryAgent)
	c.StartNode(4, inMemoryAgent)
	expect.Eventually(t, "the finding", func() (bool, any) {
		found := findingsOf(t, c, 1, 2, 3, 4)
		return strings.Contains(found, cluster.Name(3)+" has restarted without a data directory"), found
	})
}

func TestMixedFoundersAreExplained(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Setup{})
	c.StartShell(1, "--data-dir", t.TempDir())
	second, site := startWithSite(t, c, 2)
	site.Says("/readyz?verbose", http.StatusServiceUnavailable, cluster.Name(2)+" (in-memory)", "--data-dir")
	expect.Logged(t, second, "some nodes are persistent")
}

func inMemoryAgent(a *agent.Config) { a.Disk = "" }
