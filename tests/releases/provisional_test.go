//go:build unix

package releases

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// While one of five members runs release 0.3, the others cast no provisional vote, so they can
// still be downgraded.
func TestProvisionalVotesBeginAfterLastUpgrade(t *testing.T) {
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
		restart := func(number int, program string) {
			nodes[number-1].Kill()
			nodes[number-1] = c.StartProgram(program, number)
		}
		putOnEach()
		restart(2, r.Program)
		putOnEach()

		restart(2, today)
		restart(5, today)
		// The nodes first exchange their capabilities. If the release opens the directory, it exits
		// at the end of its input.
		expect.Eventually(t, "release 0.3 refuses the data directory", func() (bool, any) {
			putOnEach()
			nodes[1].Kill()
			_, log, _ := cluster.Command{Program: r.Program, Cookie: c.Cookie()}.Run(t, "2", "--size", "5", "--data-dir", c.Disk(2),
				"--routes", strings.Join(cluster.Addresses(c, 1, 2, 3, 4, 5), ","))
			nodes[1] = c.StartProgram(today, 2)
			return strings.Contains(log, "unknown format: 5"), log
		})
		putOnEach()
		for key := 1; key <= keys; key++ {
			got, err := nodes[1].Do(fmt.Sprintf("get %d", key))
			require.NoError(t, err)
			require.Equal(t, "{ok,v}", got)
		}
	})
}
