package command

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// swapOnFirst changes a key with the command, whatever its rev.
func swapOnFirst(t *testing.T, c *cluster.Cluster, key, value, bucket string) {
	t.Helper()
	cluster.OnFirst(t, c, 0, "", "swap", key, value, "--bucket", bucket, "--rev", revOnFirst(t, c, key, bucket))
}

func revOnFirst(t *testing.T, c *cluster.Cluster, key, bucket string) string {
	t.Helper()
	var entry struct{ Rev string }
	require.NoError(t, json.Unmarshal([]byte(cluster.OnFirst(t, c, 0, "", "get", key, "--bucket", bucket, "-o", "json")), &entry))
	return entry.Rev
}

// --overwrite undoes changes of mutable keys, and keeps what is tied to them, leases, and permanent
// keys.
func TestRestoreOverwritesOnlyMutableKeys(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c := cluster.New(t, cluster.Setup{Size: 1})
	n := c.StartShell(1, "--size", "1", "--emptiable-bucket", "jobs")
	n.Expect("cluster", cluster.ClusterLine(1, 1))
	for _, line := range []string{"limit good --mutable", "child good --key limit", "grandchild good --key child", "deleted good --mutable",
		"leased good --mutable", "frozen good --mutable", "lease good --until +1h", "job good --mutable --bucket jobs"} {
		n.Expect("put "+line, "{ok,good}")
	}
	file := cluster.OnFirst(t, c, 0, "", "backup")
	swapOnFirst(t, c, "limit", "bad", "PaxosKV")
	swapOnFirst(t, c, "lease", "bad", "PaxosKV")
	swapOnFirst(t, c, "job", "bad", "jobs")
	for _, key := range []string{"deleted", "leased", "frozen"} {
		n.Expect("delete "+key, "ok")
	}
	for _, line := range []string{"leased bad --until +1h", "frozen bad", "later bad --mutable"} {
		n.Expect("put "+line, "{ok,bad}")
	}

	require.Regexp(t, `limit .*different value.*--overwrite`, cluster.OnFirst(t, c, 6, file, "restore"))
	require.Contains(t, cluster.OnFirst(t, c, 1, file+file, "restore", "--overwrite"), "occurs twice")
	n.Expect("get limit", "{ok,bad}")
	for _, overwritten := range []int{2, 0} {
		said := cluster.OnFirst(t, c, 6, file, "restore", "--overwrite")
		require.Contains(t, said, restoreSummary(5, 3, 0)+
			fmt.Sprintf("overwritten: %d of", overwritten))
		require.Regexp(t, `leased .*different value.*not mutable`, said)
	}
	for key, want := range map[string]string{"limit": "good", "child": "good", "grandchild": "good", "deleted": "good", "job --bucket jobs": "good",
		"leased": "bad", "lease": "bad", "frozen": "bad", "later": "bad"} {
		n.Expect("get "+key, "{ok,"+want+"}")
	}

	cluster.OnFirst(t, c, 0, cluster.BackupOf(`{"key":"limit","value":"edited"}`), "restore", "--overwrite")
	n.Expect("get limit", "{ok,edited}")
	swapOnFirst(t, c, "limit", "still_mutable", "PaxosKV")
	n.Expect("empty jobs", "ok")
	n.Expect("get job --bucket jobs", "{error,not_found}")
}

// bucketBackup returns a backup of one bucket with the mutable key a.
func bucketBackup(bucket, kind string, value int) string {
	return fmt.Sprintf(`{"key":"a","value":"%d","ties":["{mutable,true}"],"bucket":%q}`+"\n"+`{"keys":1,"bucket":%[2]q,"kind":%q}`, value, bucket, kind)
}

// After a successful restore the keys can be read, also if no node ran their bucket.
func TestRestoredBucketIsReadable(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c := cluster.New(t, cluster.Setup{Size: 1})
	first := c.StartShell(1, "--size", "1")
	first.Expect("cluster", cluster.ClusterLine(1, 1))
	second := c.StartShell(2, "--size", "1", "--bucket", "elsewhere")
	second.Expect("put a 1 --mutable --bucket elsewhere", "{ok,1}")

	for _, args := range [][]string{{"put", "a", "1"}, {"get", "a"}, {"keys"}, {"info", "a"}, {"delete", "a"}, {"backup"}} {
		require.Contains(t, cluster.OnFirst(t, c, 1, "", append(args, "--bucket", "jobs")...), "no bucket", args)
	}
	require.Contains(t, cluster.OnFirst(t, c, 1, "", "empty", "jobs"), "no bucket")

	require.Regexp(t, `"jobs".*was started`, cluster.OnFirst(t, c, 0, bucketBackup("jobs", "emptiable", 1), "restore"))
	first.Expect("get a --bucket jobs", "{ok,1}")
	second.Expect("get a --bucket jobs", "{ok,1}")
	first.Expect("empty jobs", "ok")

	require.Contains(t, cluster.OnFirst(t, c, 0, bucketBackup("elsewhere", "permanent", 2), "restore", "--overwrite"), "only on node2@")
	second.Expect("get a --bucket elsewhere", "{ok,2}")
	first.Expect("get a --bucket elsewhere", "{error,unknown_bucket}")

	require.Regexp(t, `"Elixir\.Cart".*cannot be read`, cluster.OnFirst(t, c, 1, bucketBackup("Elixir.Cart", "permanent", 1), "restore"))
}
