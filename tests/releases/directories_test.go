//go:build unix

package releases

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/repo"
)

// The nodes of release 0.4 that wrote the fixture were killed while four clients each set a left
// and a right key to the same number. Current nodes finish those transactions.
func TestUpgradeKeepsInterruptedTransactionsWhole(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	out, err := exec.Command("tar", "-xzf", repo.Path("internal/node/disk/testdata/format6.tar.gz"), "-C", dir).CombinedOutput()
	require.NoError(t, err, "%s", out)
	c := cluster.New(t, cluster.Setup{Disk: dir})

	runAndRead := func() (pairs []string) {
		nodes := []*cluster.Shell{c.StartShell(1), c.StartShell(2), c.StartShell(3)}
		for _, s := range nodes {
			s.Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
		}
		for client := range 4 {
			left := awaitValue(t, nodes[1], fmt.Sprint("left", client))
			require.Equal(t, left, awaitValue(t, nodes[2], fmt.Sprint("right", client)))
			pairs = append(pairs, left)
		}
		for _, s := range nodes {
			s.Kill()
		}
		return pairs
	}
	upgraded := runAndRead()
	require.FileExists(t, filepath.Join(c.Disk(2), disk.CapabilitiesName))
	require.Equal(t, upgraded, runAndRead())
}

// awaitValue returns the shell's reply to a get of an existing key.
func awaitValue(t *testing.T, s *cluster.Shell, key string) (reply string) {
	t.Helper()
	expect.Eventually(t, "the value of "+key, func() (bool, any) {
		var err error
		reply, err = s.Do(fmt.Sprintf("get <<%q>>", key))
		return err == nil && strings.HasPrefix(reply, "{ok,"), reply
	})
	return reply
}
