package command

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// commandOnFirst returns a command for node 1 that the test starts itself, and its standard error.
func commandOnFirst(t *testing.T, c *cluster.Cluster, name string) (*exec.Cmd, *bytes.Buffer) {
	cmd := exec.CommandContext(t.Context(), cluster.Program(t), name, "--at", c.At(1), "--timeout", "60s")
	cmd.Env = append(parts.Environ(), config.EnvOf("cookie")+"="+c.Cookie(), "HOME="+t.TempDir(), "ERL_EPMD_PORT=1",
		"GORACE=atexit_sleep_ms=0 exitcode=0")
	errs := new(bytes.Buffer)
	cmd.Stderr = errs
	return cmd, errs
}

func stopCleanly(t *testing.T, n *cluster.Shell) {
	require.NoError(t, n.Signal(syscall.SIGTERM))
	require.Zero(t, n.Status())
}

func TestBackupAndRestoreSurviveStopOfTheirNode(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c := cluster.New(t, cluster.Setup{Disk: t.TempDir()})
	nodes := cluster.StartShells(t, c, 1, 2, 3)
	const count = 100
	value := strings.Repeat("x", 60_000) // the listing has several pages
	lines := []string{`{"key":"0","value":"first"}`}
	for i := 1; i < count; i++ { // the ties make the restore put one key at a time
		lines = append(lines, fmt.Sprintf(`{"key":"%d","value":"<<\"%s\">>","ties":["{key,%d}"]}`, i, value, i-1))
	}
	restore, errs := commandOnFirst(t, c, "restore")
	var summary bytes.Buffer
	restore.Stdin, restore.Stdout = strings.NewReader(cluster.BackupOf(lines...)), &summary
	require.NoError(t, restore.Start())
	expect.Eventually(t, "the restore has begun", func() (bool, any) {
		reply, _ := nodes[1].Do("get 0")
		return reply == "{ok,first}", reply
	})
	require.NoError(t, restore.Process.Signal(syscall.SIGSTOP))
	stopCleanly(t, nodes[0])
	require.NoError(t, restore.Process.Signal(syscall.SIGCONT))
	require.NoError(t, restore.Wait(), errs)
	require.Contains(t, summary.String(), fmt.Sprintf("restored: %d,", count))

	nodes[0] = nodes[0].Restart()
	nodes[0].Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
	cluster.OnFirst(t, c, 0, "", "bucket", "tasks") // it is saved after the node has stopped
	cluster.OnFirst(t, c, 0, "", "put", "task", "1", "--bucket", "tasks")
	backup, errs := commandOnFirst(t, c, "backup")
	pipe, err := backup.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, backup.Start())
	output := bufio.NewReader(pipe)
	_, err = output.Peek(1) // the backup then waits for room in the pipe
	require.NoError(t, err)
	stopCleanly(t, nodes[0])
	file, err := io.ReadAll(output)
	require.NoError(t, err)
	require.NoError(t, backup.Wait(), errs)
	require.Equal(t, count+4, bytes.Count(file, []byte("\n")), "the keys, two buckets and the last line")
	require.True(t, bytes.HasSuffix(file, fmt.Appendf(nil, "{\"keys\":%d}\n", count+1)))
}

// Without their files, the running nodes have the last copy of the keys. A write would block all
// later listings.
func TestBackupRescuesKeysOfMembersWithoutFiles(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c := cluster.New(t, cluster.Setup{Disk: filepath.Join(t.TempDir(), "data")})
	nodes := cluster.StartShells(t, c, 1, 2, 3)
	cluster.Script(t, nodes[0], "put precious 1", "{ok,1}", "put changing 2 --mutable", "{ok,2}")
	expect.Eventually(t, "all members have both keys", func() (bool, any) {
		held := cluster.OnFirst(t, c, 0, "", "info", "precious") + cluster.OnFirst(t, c, 0, "", "info", "changing")
		return strings.Count(held, "live") == 6, held
	})
	for _, lost := range [][]int{{2, 3}, {1}} { // at first, the contacted member has its files
		for _, number := range lost {
			require.NoError(t, os.RemoveAll(c.Disk(number)))
		}
		for _, number := range lost {
			expect.Logged(t, nodes[number-1], "data directory is missing")
		}
		said := cluster.OnFirst(t, c, 0, "", "backup")
		for _, want := range []string{`"key":"precious"`, `"key":"changing"`, `{"keys":2}`, "writes nothing"} {
			require.Contains(t, said, want)
		}
		require.Equal(t, "changing\nprecious\n", cluster.OnFirst(t, c, 0, "", "keys"))
	}
}
