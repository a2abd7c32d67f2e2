//go:build unix

package releases

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// Release 0.3 has no provisional votes, which five members use once all support them.
func TestFiveMembersUpgradeToProvisionalVotes(t *testing.T) {
	release.EachOf(t, []release.Version{release.V03}, func(t *testing.T, r release.Release) {
		c, today := cluster.New(t, cluster.Setup{Size: 5, Disk: t.TempDir()}), cluster.Program(t)
		var nodes []*cluster.Shell
		for i, program := range []string{today, today, today, today, r.Program} {
			nodes = append(nodes, c.StartProgram(program, i+1))
		}
		keys := 0
		putOnEach := func() {
			for _, s := range nodes {
				s.Expect("cluster", cluster.ClusterLine(5, 1, 2, 3, 4, 5))
			}
			for i, s := range nodes {
				keys++
				s.Expect(fmt.Sprintf("put %d v", keys), "{ok,v}")
				nodes[(i+1)%len(nodes)].Expect(fmt.Sprintf("get %d", keys), "{ok,v}")
			}
		}
		putOnEach()
		nodes[4].Kill()
		nodes[4] = c.StartProgram(today, 5)
		putOnEach()
		for key := 1; key <= keys; key++ {
			got, err := nodes[1].Do(fmt.Sprintf("get %d", key))
			require.NoError(t, err)
			require.Equal(t, "{ok,v}", got)
		}
	})
}
