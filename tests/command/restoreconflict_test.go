package command

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// The notice precedes the writes, and a restore without a conflict has none.
func TestRestoreAnnouncesConflictBeforeItWrites(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	const notice = "nothing is written yet"
	c := cluster.New(t, cluster.Setup{Size: 1})
	n := c.StartShell(1, "--size", "1")
	n.Expect("cluster", cluster.ClusterLine(1, 1))
	n.Expect("put limit bad --mutable", "{ok,bad}")
	n.Expect("put frozen bad", "{ok,bad}")

	mutable := cluster.BackupOf(`{"key":"limit","value":"good"}`)
	require.Regexp(t, `(?s)`+notice+`.*--overwrite.*new cluster.*limit already has`, cluster.OnFirst(t, c, 6, mutable, "restore"))
	require.NotContains(t, cluster.OnFirst(t, c, 0, mutable, "restore", "--overwrite"), notice)

	permanent := cluster.BackupOf(`{"key":"frozen","value":"good"}`)
	require.Contains(t, cluster.OnFirst(t, c, 6, permanent, "restore", "--overwrite"), notice)

	for _, record := range []string{`{"key":"frozen","value":"bad"}`, `{"key":"missing","value":"good"}`} {
		require.NotContains(t, cluster.OnFirst(t, c, 0, cluster.BackupOf(record), "restore"), notice, record)
	}
}
