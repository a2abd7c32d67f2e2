package nodes

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// A disk fails to write or to sync: strace makes the kernel return that error. The node ends with
// an exit status and the reason, also when it is started again, and the others go on. With a disk
// that works it is the same member as before: the configuration has not changed, its vote counts,
// and all that was acknowledged is there.
func TestNodeExitsOnDiskErrorAndRejoins(t *testing.T) {
	if _, err := exec.LookPath("strace"); err != nil {
		parts.Need(t, parts.Strace)
	}
	t.Parallel()
	for call, why := range map[string]syscall.Errno{"pwrite64": syscall.EIO, "fdatasync": syscall.EIO} {
		t.Run(call, func(t *testing.T) {
			t.Parallel()
			c := cluster.New(t, cluster.Setup{Disk: t.TempDir(), Silence: expect.ProductSilence})
			one, two, third := c.StartNode(1), c.StartNode(2), c.StartShell(3)
			c.WaitSeatsOnAll(3, 3, one, two)
			before := one.Cluster()
			p := cluster.StartPutting[cluster.Keeper](t, one, two, third)
			p.Progress(5)
			broken := []string{"-f", "-o", os.DevNull, "-e", "trace=" + call, "-e", fmt.Sprintf("inject=%s:error=%d", call, why)}
			out, err := exec.Command("strace", append(broken, "-p", fmt.Sprint(third.Cmd.Process.Pid))...).CombinedOutput() // until the node has ended
			t.Log(err, string(out))
			require.Equal(t, 1, third.Status(), third.Log())
			for _, words := range []string{"cannot write", why.Error(), filepath.Join(c.Disk(3), disk.FileName),
				"node: the node failed: " + paxoskv.ErrClosed.Error()} {
				require.Contains(t, third.Log(), words)
			}
			_, said, status := cluster.Command{Cookie: c.Cookie(), Program: "strace"}.Run(t, append(broken, cluster.Program(t), "3", "--data-dir", c.Disk(3),
				"--routes", strings.Join(cluster.Addresses(c, 1, 2, 3), ","), "--no-shell")...)
			require.Equal(t, 1, status, said)
			require.Contains(t, said, why.Error())
			require.Contains(t, said, filepath.Join(c.Disk(3), disk.FileName))
			p.Progress(5)
			third = third.Restart()
			c.WaitSeatsOnAll(3, 3, one, two)
			p.End(3)
			after := one.Cluster()
			require.Equal(t, before.ID, after.ID)
			require.Equal(t, before.Epoch, after.Epoch, "nobody was replaced")
			one.Kill()
			p.Check(two, third)
		})
	}
}
