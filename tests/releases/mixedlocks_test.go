//go:build unix

package releases

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// Go clients on a current spare, and commands of both versions, take one lock through members of
// both versions. Without a current member the spare coordinates its own waiters. Each holder
// creates a directory, which fails if there are two.
func TestLocksAreExclusiveWithReleasedNodes(t *testing.T) {
	release.Each(t, func(t *testing.T, r release.Release) {
		c, today := cluster.New(t, cluster.Setup{}), cluster.Program(t)
		nodes := []*cluster.Shell{c.StartProgram(r.Program, 1), c.StartProgram(r.Program, 2), c.StartProgram(r.Program, 3)}
		for _, s := range nodes {
			s.Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
		}
		kv, held := cluster.JoinAsSpare(t, c), filepath.Join(t.TempDir(), "held")
		programs := []string{today}
		if _, err := os.Stat(filepath.Join(r.Source, "cmd/node/lock.go")); err == nil {
			programs = append(programs, r.Program)
		}
		contend := func() {
			expect.Eventually(t, "connections to all members", func() (bool, any) { return len(kv.Cluster().Members) == 3, kv.Cluster() })
			ctx, stop := context.WithTimeout(t.Context(), time.Minute)
			defer stop()
			var clients, commands sync.WaitGroup
			for range 3 {
				clients.Go(func() {
					for range 20 {
						l, err := kv.Lock(ctx, 7)
						if !assert.NoError(t, err) {
							return
						}
						assert.NoError(t, os.Mkdir(held, 0o700))
						time.Sleep(5 * time.Millisecond) // so that the commands find the lock held
						assert.NoError(t, os.Remove(held))
						assert.NoError(t, l.UnlockContext(ctx))
					}
				})
			}
			for _, program := range programs {
				for _, node := range []int{1, 3} {
					commands.Go(func() {
						_, errs, status := cluster.Command{Program: program, Cookie: c.Cookie()}.Run(t, "lock", "7", "--timeout", "30s", "--at", c.At(node),
							"--", "sh", "-c", fmt.Sprintf("mkdir '%s' && sleep 0.02 && rmdir '%[1]s'", held))
						assert.Zero(t, status, "%s at node %d: %s", program, node, errs)
					})
				}
			}
			clients.Wait()
			commands.Wait()
		}
		contend()
		nodes[2].Kill()
		upgraded := c.StartProgram(today, 3)
		upgraded.Expect("get 7", "{error,not_found}")
		contend()
		require.NoDirExists(t, held)
	})
}
