package command

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/badvalue"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
)

const statusDamaged = 9

func TestCommandsNameAndReplaceLostKeys(t *testing.T) {
	t.Parallel()
	c, nodes := cluster.StartWithLostKeys(t)
	run := func(status int, args ...string) string { return cluster.OnFirst(t, c, status, "", args...) }
	const named = `the key <<"mutable">> in the bucket "PaxosKV"`

	require.Contains(t, run(statusDamaged, "kv", "get", "mutable"), named)
	require.Contains(t, run(statusDamaged, "put", `<<"mutable">>`, "1"), named)
	require.Contains(t, run(statusDamaged, "kv", "set", "permanent", "1"), "delete the key, which is permanent")
	require.Equal(t, "a\nmutable\npermanent\nz\n", run(0, "kv", "list"))
	require.Regexp(t, `^a\t1\nz\t2\n.*<<"mutable">>.*also damaged: <<"permanent">>\n$`, run(statusDamaged, "kv", "list", "--values"))
	require.Regexp(t, `^(chosen\t[az]\t[12]\n){2}.*<<"mutable">>.*<<"permanent">>`, run(statusDamaged, "kv", "watch"))

	run(0, "kv", "delete", "permanent")
	run(0, "kv", "set", "permanent", "1", "--permanent")
	nodes[2].Kill()
	run(0, "kv", "delete", "mutable")
	require.Equal(t, "a\t1\npermanent\t1\nz\t2\n", run(0, "kv", "list", "--values"))
}

func TestBackupOmitsLostKeysAndRestoreReturnsThem(t *testing.T) {
	t.Parallel()
	c, nodes := cluster.StartUncached(t)
	whole, errs, status := cluster.OnCluster(t, c, "", "backup")
	require.Zero(t, status, errs)
	c.Lose(t, nodes[0], "mutable")
	c.Lose(t, nodes[0], "permanent")

	rest, errs, status := cluster.OnCluster(t, c, "", "backup")
	require.Equal(t, statusDamaged, status, errs)
	require.Regexp(t, `not saved: .*<<"mutable">>`, errs)
	require.Regexp(t, `not saved: .*<<"permanent">>`, errs)
	require.Contains(t, rest, `{"keys":2}`)
	cluster.OnFirst(t, c, 0, "", "kv", "delete", "a")
	cluster.OnFirst(t, c, 0, rest, "restore")
	require.Equal(t, "1", cluster.OnFirst(t, c, 0, "", "kv", "get", "a"))

	require.Contains(t, cluster.OnFirst(t, c, 6, whole, "restore"), `<<"mutable">> is damaged, and is kept`)
	require.Contains(t, cluster.OnFirst(t, c, 0, "", "kv", "get", "permanent"), badvalue.Named("permanent"))
	cluster.OnFirst(t, c, 0, whole, "restore", "--overwrite")
	require.Contains(t, cluster.OnFirst(t, c, 0, "", "kv", "get", "mutable"), badvalue.Named("mutable"))
}
