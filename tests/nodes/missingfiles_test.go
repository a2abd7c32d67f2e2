package nodes

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestNodesWithoutTheirDirectoriesAcknowledgeNoWrite(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	parent := filepath.Join(t.TempDir(), "data")
	c := cluster.New(t, cluster.Setup{Disk: parent})
	nodes := []*cluster.Shell{c.StartShell(1), c.StartShell(2), c.StartShell(3)}
	diagnosis := func(want string) {
		expect.Eventually(t, "the doctor reports: "+want, func() (bool, any) {
			out, _, _ := cluster.Command{Cookie: c.Cookie()}.Run(t, append([]string{"doctor"}, cluster.Addresses(c, 1)...)...)
			return regexp.MustCompile(want).MatchString(out), out
		})
	}
	diagnosis("all is well: 3 nodes")
	cluster.Script(t, nodes[0], "put before 1", "{ok,1}")

	require.NoError(t, os.Rename(parent, parent+".old"))
	said, status := cluster.Ask(t, c, c.Cookie(), []int{1}, "put", "during", "1", "--timeout", "1s")
	require.NotZero(t, status, said)
	diagnosis("critical: .*" + c.Name(3) + ".*missing a file.*" + regexp.QuoteMeta(filepath.Join(c.Disk(3), disk.FileName)))

	require.NoError(t, os.Rename(parent+".old", parent))
	diagnosis("all is well: 3 nodes")
	cluster.Script(t, nodes[0], "put later 1", "{ok,1}")

	require.NoError(t, os.RemoveAll(c.Disk(3)))
	diagnosis("warning: .*" + c.Name(3) + ".*missing a file")
	cluster.Script(t, nodes[0], "put with_two 1", "{ok,1}")
	require.NoError(t, nodes[2].Signal(syscall.SIGTERM))
	require.Equal(t, 1, nodes[2].Status())
	require.NotContains(t, nodes[2].Log(), "does not respond")
	nodes[2] = nodes[2].Restart()
	diagnosis("all is well: 3 nodes")
	cluster.Script(t, nodes[2], "put before 2", "{ok,1}")
}

func TestLoneNodeDetectsRemovedAnchor(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c := cluster.New(t, cluster.Setup{Size: 1, Disk: t.TempDir()})
	lone := c.StartShell(1)
	lone.Expect("put key 1", "{ok,1}")
	require.NoError(t, os.Remove(filepath.Join(c.Disk(1), disk.FileName)))
	expect.Eventually(t, "the idle node logs the cause", func() (bool, any) {
		return strings.Contains(lone.Log(), disk.FileName+" was removed or moved"), lone.Log()
	})
	require.NoError(t, lone.Signal(syscall.SIGTERM))
	require.Equal(t, 1, lone.Status())
	require.Regexp(t, "missing.*"+seglog.FirstSegment(disk.FileName), cluster.Refused(t, "1", "--size", "1", "--data-dir", c.Disk(1)))
}
