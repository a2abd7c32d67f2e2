//go:build unix

package releases

import (
	"fmt"
	"net/http"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// Release 0.3 would ignore provisional votes, so five members cast none while one of them runs it.
func TestProvisionalVotesBeginAfterLastUpgrade(t *testing.T) {
	release.EachOf(t, []release.Version{release.V03}, func(t *testing.T, r release.Release) {
		c, today := cluster.New(t, cluster.Setup{Size: 5, Disk: t.TempDir()}), cluster.Program(t)
		first := (&dataCluster{t: t, c: c}).launch(today, 1)
		nodes := []*cluster.Shell{first.Shell}
		for i, program := range []string{today, today, today, r.Program} {
			nodes = append(nodes, c.StartProgram(program, i+2))
		}
		keys := 0
		putOnEach := func() {
			for _, s := range nodes {
				s.Expect("cluster", cluster.ClusterLine(5, 1, 2, 3, 4, 5))
			}
			for i, s := range nodes {
				keys++
				s.Expect(fmt.Sprintf("put %d v", keys), "{ok,v}")
				nodes[(i+1)%len(nodes)].Expect(fmt.Sprintf("get %d", keys), "{ok,v}")
			}
		}
		signal := func(s syscall.Signal) {
			for _, n := range nodes[2:] {
				require.NoError(t, n.Signal(s))
			}
		}
		// Without a quorum, no vote can replace the provisional one on the disk of node 2.
		votesProvisionally := func() bool {
			putOnEach()
			signal(syscall.SIGSTOP)
			status, text := first.requestOnce(http.MethodPut, fmt.Sprintf("/v1/kv/undecided/%d?timeout=300ms", keys), "v")
			require.Contains(t, []int{http.StatusServiceUnavailable, http.StatusGatewayTimeout}, status, text)
			nodes[1].Kill()
			signal(syscall.SIGCONT)
			found := hasProvisionalVote(t, c.Disk(2))
			nodes[1] = c.StartProgram(today, 2)
			return found
		}
		for range 2 { // the nodes may still exchange their capabilities during the first put
			require.False(t, votesProvisionally(), "a provisional vote before the last upgrade")
		}
		nodes[4].Kill()
		nodes[4] = c.StartProgram(today, 5)
		expect.Eventually(t, "a provisional vote after the last upgrade", votesProvisionally)

		putOnEach()
		for key := 1; key <= keys; key++ {
			got, err := nodes[1].Do(fmt.Sprintf("get %d", key))
			require.NoError(t, err)
			require.Equal(t, "{ok,v}", got)
		}
	})
}

// hasProvisionalVote reports whether the directory of a stopped node has a provisional vote.
func hasProvisionalVote(t *testing.T, dir string) (found bool) {
	reader, err := disk.OpenReader(dir)
	require.NoError(t, err)
	defer reader.Close()
	require.NoError(t, reader.Damage())
	require.NoError(t, reader.EachKey(func(key paxos.Key) error {
		record, err := reader.Record(key)
		found = found || record.HasProvisional()
		return err
	}))
	return found
}
