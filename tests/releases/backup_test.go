//go:build unix

package releases

import (
	"regexp"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

var savedValue = regexp.MustCompile(`"key":"\d+","value":"(\d+)"`)

// The current node follows the change log of an older member. A command or node of release 0.4
// pauses transactions throughout.
func TestBackupOfMixedClusterHasWholeTransactions(t *testing.T) {
	release.EachOf(t, release.Since(release.V04), func(t *testing.T, r release.Release) {
		c, today := cluster.New(t, cluster.Setup{}), cluster.Program(t)
		nodes := []*cluster.Shell{c.StartProgram(today, 1), c.StartProgram(r.Program, 2), c.StartProgram(r.Program, 3)}
		for _, s := range nodes {
			s.Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
		}
		kv := cluster.JoinAsSpare(t, c)
		expect.Eventually(t, "connections to all members", func() (bool, any) { return len(kv.Cluster().Members) == 3, kv.Cluster() })
		const keys = 20
		var commits atomic.Int64
		var isDone atomic.Bool
		var writer sync.WaitGroup
		defer writer.Wait()
		defer isDone.Store(true)
		writer.Go(func() {
			for ; !isDone.Load(); commits.Add(1) {
				tx := kv.Txn()
				for key := range keys {
					tx.Set(key, commits.Load())
				}
				if !assert.NoError(t, tx.Commit(t.Context())) {
					return
				}
			}
		})
		requireWholeTransactions := func(program string, node int) {
			before := commits.Load()
			expect.Eventually(t, "transactions run", func() bool { return commits.Load() > before+1 })
			backup, errs, status := cluster.Command{Program: program, Cookie: c.Cookie()}.Run(t, "backup", "--timeout", "30s", "--at", c.At(node))
			require.Zero(t, status, errs)
			values := savedValue.FindAllStringSubmatch(backup, -1)
			require.Len(t, values, keys)
			for _, v := range values {
				require.Equal(t, values[0][1], v[1])
			}
		}
		for node := 1; node <= 2; node++ {
			requireWholeTransactions(today, node)
			requireWholeTransactions(r.Program, node)
		}
	})
}
