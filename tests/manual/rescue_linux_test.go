package manual_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// rescue removes the directory of a running node, copies it with the documented loop, kills the
// node, and makes the copy its directory.
func rescue(t *testing.T, node *cluster.Shell, dir string) {
	t.Helper()
	all := blocks(t, "sh")
	i := slices.IndexFunc(all, func(b block) bool {
		return b.page == "docs/operating/no-quorum.md" && strings.Contains(b.code, "/proc/PID/fd")
	})
	require.NotEqual(t, -1, i, "the page has no such loop")
	require.NoError(t, os.RemoveAll(dir))

	loop := exec.Command("sh", "-c", strings.ReplaceAll(all[i].code, "PID", strconv.Itoa(node.Cmd.Process.Pid)))
	loop.Dir = t.TempDir()
	out, err := loop.CombinedOutput()
	require.NoError(t, err, "%s", out)
	node.Kill()
	require.NoError(t, os.Rename(filepath.Join(loop.Dir, "rescued"), dir))
}

func TestRemovedFilesAreRescued(t *testing.T) {
	t.Parallel()
	for name, parent := range map[string]string{"plain path": "data", "path with a file's name": "my paxoskv.db.d"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster.New(t, cluster.Setup{Size: 1, Disk: filepath.Join(t.TempDir(), parent)})
			spare := filepath.Join(c.Disk(1), "paxoskv.db.spare-00000001")
			node := c.StartShell(1)
			node.Expect("put key 1", "{ok,1}")
			expect.Eventually(t, "the node has a spare file", func() bool {
				_, err := os.Stat(spare)
				return err == nil
			})

			rescue(t, node, c.Disk(1))
			require.FileExists(t, spare, "under another name it may overwrite a file")
			node.Restart().Expect("get key", "{ok,1}")
		})
	}
}
