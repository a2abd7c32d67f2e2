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

// The documented loop copies a removed directory from its running node, and the copy starts with
// all keys.
func TestRemovedFilesAreRescued(t *testing.T) {
	t.Parallel()
	const spare = "paxoskv.db.spare-00000001"
	all := blocks(t, "sh")
	i := slices.IndexFunc(all, func(b block) bool {
		return b.page == "docs/operating/no-quorum.md" && strings.Contains(b.code, "/proc/PID/fd")
	})
	require.NotEqual(t, -1, i, "the page has no such loop")
	for name, parent := range map[string]string{"plain path": "data", "path with a file's name": "my paxoskv.db.d"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster.New(t, cluster.Setup{Size: 1, Disk: filepath.Join(t.TempDir(), parent)})
			node := c.StartShell(1)
			node.Expect("put key 1", "{ok,1}")
			expect.Eventually(t, "the node has a spare file", func() bool {
				_, err := os.Stat(filepath.Join(c.Disk(1), spare))
				return err == nil
			})
			require.NoError(t, os.RemoveAll(c.Disk(1)))

			loop := exec.Command("sh", "-c", strings.ReplaceAll(all[i].code, "PID", strconv.Itoa(node.Cmd.Process.Pid)))
			loop.Dir = t.TempDir()
			out, err := loop.CombinedOutput()
			require.NoError(t, err, "%s", out)
			node.Kill()

			rescued := filepath.Join(loop.Dir, "rescued")
			require.FileExists(t, filepath.Join(rescued, spare), "under another name it may overwrite a file")
			require.NoError(t, os.Rename(rescued, c.Disk(1)))
			node.Restart().Expect("get key", "{ok,1}")
		})
	}
}
