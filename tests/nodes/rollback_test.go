package nodes

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// Node 2 and node 1 choose a value while node 3 is down. Node 2 then starts from an earlier copy of
// its directory while node 1 is down, so node 2 and node 3 would be a quorum that lacks the value.
func TestRolledBackMemberRejoins(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c := cluster.New(t, cluster.Setup{Disk: t.TempDir()})
	one, two, three := c.StartShell(1), c.StartShell(2), c.StartShell(3)
	stop := func(s *cluster.Shell) {
		require.NoError(t, s.Signal(syscall.SIGTERM))
		require.Zero(t, s.Status())
	}
	diagnosis := func(want string, number int) {
		expect.Eventually(t, "the doctor reports: "+want, func() (bool, any) {
			out, _, _ := cluster.Command{Cookie: c.Cookie()}.Run(t, append([]string{"doctor"}, cluster.Addresses(c, number)...)...)
			return strings.Contains(out, want), out
		})
	}
	const healthy = "all is well: 3 nodes"
	diagnosis(healthy, 1)
	stop(two)
	snapshot := filepath.Join(t.TempDir(), "snapshot")
	require.NoError(t, os.CopyFS(snapshot, os.DirFS(c.Disk(2))))
	two = two.Restart()
	diagnosis(healthy, 1)

	stop(three)
	cluster.Script(t, one, "put owner alice", "{ok,alice}")
	three = three.Restart()
	diagnosis(healthy, 1)
	for _, s := range []*cluster.Shell{one, two, three} {
		require.NotContains(t, s.Log(), "rolled back")
		stop(s)
	}

	require.NoError(t, os.RemoveAll(c.Disk(2)))
	require.NoError(t, os.CopyFS(c.Disk(2), os.DirFS(snapshot)))
	two, three = two.Restart(), three.Restart()
	diagnosis("the data directory of "+c.Name(2)+" was rolled back", 3)
	diagnosis("has no quorum", 3)

	one = one.Restart()
	diagnosis(healthy, 1)
	expect.Eventually(t, "node 2 logs the cause", func() (bool, any) {
		log := two.Log()
		return strings.Contains(log, "rolled back") && strings.Contains(log, "rejoining as"), log
	})
	stop(one)
	stop(two)
	two = two.Restart()
	two.Expect("put owner bob", "{ok,alice}")
	cluster.Script(t, three, "put owner bob", "{ok,alice}")
	require.Equal(t, 1, strings.Count(two.Log(), "rejoining as"), "the new member ID survives a restart")
}
