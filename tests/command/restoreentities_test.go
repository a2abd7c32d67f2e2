package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// mutableLine returns the line of a backup for a mutable key.
func mutableLine(key, value string) string {
	return fmt.Sprintf(`{"key":%q,"value":%q,"ties":["{mutable,true}"]}`, key, value)
}

func recordKey(kind, id string) string { return fmt.Sprintf("{paxos_kv_entity,%s,<<%q>>}", kind, id) }
func indexKey(kind string) string      { return "{paxos_kv_entity_host," + kind + ",index}" }

// awaitValue waits until the value of a key ends with a text.
func awaitValue(t *testing.T, c *cluster.Cluster, key, suffix string) {
	t.Helper()
	expect.Eventually(t, key+" ends with "+suffix, func() (bool, any) {
		out, errs, _ := cluster.Command{Cookie: c.Cookie()}.Run(t, "get", key, "--at", c.At(1))
		return strings.HasSuffix(out, suffix+"\n"), out + errs
	})
}

func TestRestoredAlarmsFireAndRememberedEntitiesStart(t *testing.T) {
	eachHost(t, func(t *testing.T, startHost hostStarter) {
		c, nodes := cluster.Start(t, 3, cluster.Setup{EPMD: true})
		restore := func(id string, count int, flags ...string) {
			file := cluster.BackupOf(
				mutableLine(recordKey(onDemand, id), fmt.Sprintf("{idle,%d,#{alarm => {1000,1000,7}}}", count)),
				mutableLine(recordKey(remembered, id), "{wanted,1}"))
			cluster.OnFirst(t, c, 0, file, append([]string{"restore"}, flags...)...)
		}
		cluster.OnFirst(t, c, 0, "", "put", indexKey(onDemand), "complete", "--mutable") // as earlier hosts leave it
		restore("before the host", 1)
		h := startHost(t, c, nodes)
		await := func(id string, count, instances int) {
			awaitValue(t, c, recordKey(onDemand, id), fmt.Sprintf("},%d}", count+addedByAlarm))
			expect.Eventually(t, "the remembered entity starts", func() bool { return h.running(remembered) == instances })
			awaitValue(t, c, indexKey(onDemand), "complete")
			awaitValue(t, c, indexKey(remembered), "complete")
		}
		await("before the host", 1, 1)

		restore("beside the host", 2)
		await("beside the host", 2, 2)

		require.Equal(t, "running", entityState(t, c, onDemand, "beside the host"))
		restore("beside the host", 3, "--overwrite")
		await("beside the host", 3, 2)
	})
}

// backupWithIndex is a backup by the command of release 0.4, which does not know the index.
var backupWithIndex = cluster.BackupOf(
	mutableLine(recordKey("a", "x"), "{wanted,1}"),
	mutableLine(recordKey("b", "x"), "{idle,1}"),
	mutableLine(hintKey, "0"),
	mutableLine(indexKey("a"), "complete"))

const hintKey = `{paxos_kv_entity_due,a,<<0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0>>,<<"x">>}`

func TestBackupAndRestoreOmitIndexOfEntities(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c := cluster.New(t, cluster.Setup{Size: 1})
	c.StartShell(1, "--size", "1", "--bucket", "other").Expect("cluster", cluster.ClusterLine(1, 1))
	run := func(status int, args ...string) string {
		t.Helper()
		return cluster.OnFirst(t, c, status, backupWithIndex, args...)
	}

	require.Contains(t, run(0, "restore", "--bucket", "other"), "restored: 4,")
	require.Contains(t, run(0, "backup", "--bucket", "other"), `"keys":4`)
	require.Empty(t, run(0, "keys"), "only the default bucket has entities")

	run(0, "restore", "--prefix", "{paxos_kv_entity,b}")
	require.Equal(t, recordKey("b", "x")+"\n"+indexKey("b")+"\n", run(0, "keys"))

	var previous string
	for _, args := range [][]string{{"restore"}, {"restore"}, {"restore", "--overwrite"}} {
		out := run(0, args...)
		require.Contains(t, out, restoreSummary(2, 0, 0))
		require.Contains(t, out, "rebuild them: 2\n")
		state := run(0, "get", indexKey("a"), "-o", "json")
		require.Contains(t, state, `"value":"stale"`)
		require.NotEqual(t, previous, state, "the rev is new")
		previous = state
	}
	run(3, "get", hintKey)

	run(0, "put", hintKey, "0", "--mutable")
	require.Contains(t, run(0, "backup", "--bucket", "PaxosKV"), `{"keys":2}`)
	require.Contains(t, run(9, "backup", "--bucket", "PaxosKV", "--prefix", "{paxos_kv_entity_due}"), "index of entities")
}
