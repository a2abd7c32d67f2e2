//go:build unix

package releases

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

func TestClusterOfOneGrowsOnceReleasedSpareIsUpgraded(t *testing.T) {
	release.EachOf(t, release.Between(release.V01, release.V03), func(t *testing.T, r release.Release) {
		c := cluster.New(t, cluster.Setup{Size: 1})
		first := c.StartShell(1)
		cluster.Script(t, first, "put k v", "{ok,v}")
		old := c.StartProgram(r.Program, 2, "--size", "2")
		first.Expect("cluster", cluster.ClusterLine(1, 1, 2))
		require.Contains(t, cluster.OnFirst(t, c, 1, "", "resize", "2"), old.Name+" runs release 0.3")

		old.Kill()
		first.Expect("cluster", cluster.ClusterLine(1, 1))
		upgraded := c.StartShell(2, "--size", "2")
		first.Expect("cluster", cluster.ClusterLine(1, 1, 2))
		cluster.OnFirst(t, c, 0, "", "resize", "2")
		cluster.Script(t, upgraded, "get k", "{ok,v}")
	})
}
