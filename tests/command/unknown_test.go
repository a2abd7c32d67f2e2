package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
)

func TestCommandsAboutUnknownKindFail(t *testing.T) {
	t.Parallel()
	c, _ := startSingle(t)
	cluster.OnFirst(t, c, 0, cluster.BackupOf(mutableLine(recordKey("orders", "ann"), "{idle,1}")), "restore")
	for _, line := range []string{"", "ann", "--list", "--failing", "--retry", "--messages", "--reindex", "ann --failing", "ann --retry",
		"ann --messages", "ann --show", "ann --delete"} {
		out := cluster.OnFirst(t, c, 3, "", strings.Fields("entity ordres "+line)...)
		require.Regexp(t, "unknown kind ordres.*kinds are orders,", out, line)
	}
	for _, flag := range []string{"--failing", "--retry", "--messages"} {
		cluster.OnFirst(t, c, 0, "", "entity", "orders", flag)
	}
}

func TestCommandsAboutUnknownBucketFail(t *testing.T) {
	t.Parallel()
	c, _ := startSingle(t)
	for _, line := range []string{"get k --stale", "get k --default 1", "pid k", "info k", "keys", "commit set k 1", "renew k --until +1h --rev 1.a@h#1",
		"kv get k", "kv list --count", "kv delete --prefix k", "backup"} {
		out := cluster.OnFirst(t, c, 1, "", strings.Fields(line+" --bucket typo")...)
		require.Contains(t, out, `no bucket "typo", only ["PaxosKV"]`, line)
	}
	out := cluster.OnFirst(t, c, 1, cluster.BackupOf(mutableLine("k", "1")), "restore", "--bucket", "typo")
	require.Contains(t, out, `"typo", only ["PaxosKV"]`)
}

func TestPrefixInAnotherNotationFails(t *testing.T) {
	t.Parallel()
	c, _ := startSingle(t)
	file := cluster.BackupOf(mutableLine(`<<"text/a">>`, "1"), mutableLine(`"list/a"`, "1"), mutableLine("{user,1}", "1"))
	cluster.OnFirst(t, c, 0, file, "restore")
	for _, step := range []struct {
		line, meant string
		status      int
	}{
		{`keys --prefix "text/"`, `<<"text/">>`, 3},
		{`keys --prefix {<<"user">>}`, `{user}`, 3},
		{`watch --prefix "text/"`, `<<"text/">>`, 3},
		{`kv list --prefix list/ --count`, `"list/"`, 3},
		{`kv list --prefix text/*`, `<<"text/">>`, 3},
		{`kv watch --prefix <<"text/">>`, `<<"text/">>`, 3},
		{`kv delete --prefix {user}`, `{user}`, 3},
		{`backup --prefix "text/"`, `<<"text/">>`, 9},
		{`restore --prefix "text/"`, `<<"text/">>`, 1},
	} {
		require.Contains(t, cluster.OnFirst(t, c, step.status, file, strings.Fields(step.line)...), "but some begin with "+step.meant, step.line)
	}
	for _, line := range []string{`keys --prefix "none/"`, "kv list --prefix none/", "kv delete --prefix none/", `backup --prefix <<"none/">>`} {
		cluster.OnFirst(t, c, 0, "", strings.Fields(line)...)
	}
}
