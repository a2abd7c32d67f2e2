package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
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
