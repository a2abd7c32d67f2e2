package command

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestLastReplacementOutlastsARollingRestart(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c := cluster.New(t, cluster.Setup{Size: 3, Disk: t.TempDir()})
	nodes := []*cluster.Shell{c.StartShell(1), c.StartShell(2), c.StartShell(3)}
	doctor := func(flags ...string) (out string, status int) {
		return cluster.Ask(t, c, c.Cookie(), []int{3, 1}, append([]string{"doctor"}, flags...)...)
	}
	doctor("--wait")
	dead := nodes[2]
	nodes[2] = c.StartShell(4)
	dead.Kill()
	var line string
	expect.Eventually(t, "the replacement", func() (bool, any) {
		out, status := doctor()
		line = regexp.MustCompile(`last replacement: node4\S+ replaced node3\S+ in epoch \d+, at .* UTC`).FindString(out)
		return line != "" && status == 0, out
	})

	for _, n := range nodes {
		n.Kill()
		n.Restart()
		expect.Eventually(t, "the restarted node has it", func() (bool, any) {
			out, _ := doctor("--json")
			return strings.Count(out, `"replacement": {`) == len(nodes)+1, out
		})
	}
	out, status := doctor("--wait")
	require.Zero(t, status)
	require.Contains(t, out, "all is well")
	require.Contains(t, out, line)
}
