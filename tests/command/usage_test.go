package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

func TestCommandsReportUsageAndLackOfRoom(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c := cluster.New(t, cluster.Setup{Size: 1})
	c.StartShell(1, "--limits", "stored=100K").Expect("cluster", cluster.ClusterLine(1, 1))
	run := func(wantStatus int, line, input string) string {
		out, errs, status := cluster.Command{Cookie: c.Cookie(), Input: input}.Run(t, strings.Fields(line+" --timeout 1m --at "+c.At(1))...)
		require.Equal(t, wantStatus, status, "%s: %s", line, errs)
		return out
	}
	long := strings.Repeat("x", 90<<10)
	run(0, "kv set old/a -", long)
	require.Regexp(t, `prefix +PaxosKV +old/ +1 +\d+ +90.1 KiB`, run(0, "usage", ""))
	run(8, "kv set new/a -", long)
	backup := run(0, "backup", "")

	run(0, "kv delete old/a", "")
	run(0, "kv set new/a -", long)
	require.NotContains(t, run(0, "usage", ""), "old/")
	run(8, "restore", backup)
}

// The first key exceeds the quota. The second is tied to it, so it is put later, and is too long
// for the allowance.
func TestRestorePassesQuotaUnlessCommandOrNodeIsOlder(t *testing.T) {
	parts.Long(t)
	release.EachOf(t, []release.Version{release.V06}, func(t *testing.T, r release.Release) {
		start := func(program, quota string) *cluster.Cluster {
			c := cluster.New(t, cluster.Setup{Size: 1})
			c.StartProgram(program, 1, "--size", "1", "--limits", "stored="+quota).Expect("cluster", cluster.ClusterLine(1, 1))
			return c
		}
		text := func(kilobytes int) string { return fmt.Sprintf("<<%q>>", strings.Repeat("x", kilobytes<<10)) }
		source := start(cluster.Program(t), "1M")
		cluster.OnFirst(t, source, 0, text(101), "put", "first", "-", "--mutable")
		cluster.OnFirst(t, source, 0, text(3), "put", "second", "-", "--key", "first")
		backup := cluster.OnFirst(t, source, 0, "", "backup")

		require.Contains(t, cluster.OnFirst(t, start(r.Program, "100K"), 8, backup, "restore"), "after 1 keys")
		c := start(cluster.Program(t), "100K")
		require.Contains(t, cluster.ProgramOnFirst(t, r.Program, c, 8, backup, "restore"), "after 1 keys")
		require.Contains(t, cluster.OnFirst(t, c, 0, backup, "restore"), "restored: 2,")
	})
}
