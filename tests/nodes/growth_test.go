//go:build unix

package nodes

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// A user starts with one node, adds two, and loses the first, which then returns with its old
// flags.
func TestClusterOfOneGrowsWithKeysAndLock(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	for name, disk := range map[string]string{"memory": "", "disk": t.TempDir()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster.New(t, cluster.Setup{Size: 1, Disk: disk})
			first := c.StartShell(1)
			cluster.Script(t, first, "put permanent 1", "{ok,1}", "put leased 2 --until +1h", "{ok,2}")
			unlock := holdLock(t, c, "job")
			cluster.Script(t, first, "put tied 3 --key job", "{ok,3}")
			require.Regexp(t, "start 2 more.*size 3.*"+first.Name, cluster.OnFirst(t, c, 1, "", "resize", "3"))

			second, third := c.StartShell(2, "--size", "3"), c.StartShell(3, "--size", "3")
			first.Expect("cluster", cluster.ClusterLine(1, 1, 2, 3))
			cluster.OnFirst(t, c, 0, "", "resize", "3")
			expect.Logged(t, first, "it with size 3")
			first.Kill()

			requireKeys := func(s *cluster.Shell) {
				cluster.Script(t, s, "get permanent", "{ok,1}", "get leased", "{ok,2}", "get tied", "{ok,3}")
				_, errs, status := cluster.Command{Cookie: c.Cookie()}.Run(t, "lock", "job", "--try", "--at", c.At(s.Number), "--timeout", "30s", "--", "true")
				require.Equal(t, 6, status, errs)
			}
			requireKeys(second)
			cluster.Script(t, third, "put later 4", "{ok,4}")

			// Without its state, the first node can bootstrap an empty cluster before it finds the
			// others. A holder that reconnects meanwhile does not find its lock there.
			if disk == "" {
				unlock()
			}
			first = first.Restart()
			first.Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
			cluster.Script(t, first, "get permanent", "{ok,1}", "get leased", "{ok,2}", "get later", "{ok,4}")
			if disk != "" {
				requireKeys(first)
				unlock()
			}
			third.Expect("get tied", "{error,not_found}")
		})
	}
}

// holdLock runs "paxoskv lock" through node 1 until unlock is called, which requires that the lock
// was never lost.
func holdLock(t *testing.T, c *cluster.Cluster, key string) (unlock func()) {
	held, done := filepath.Join(t.TempDir(), "held"), make(chan struct{})
	go func() {
		defer close(done)
		_, errs, status := cluster.Command{Cookie: c.Cookie()}.Run(t, "lock", key, "--at", c.At(1), "--timeout", "30s",
			"--", "sh", "-c", fmt.Sprintf("touch '%s'; while test -e '%[1]s'; do sleep 0.1; done", held))
		assert.Zero(t, status, errs)
	}()
	unlock = func() {
		assert.NoError(t, os.RemoveAll(held))
		expect.Receive(t, "the end of the command", done)
	}
	expect.Eventually(t, "the lock is held", func() (bool, any) {
		_, err := os.Stat(held)
		return err == nil, err
	})
	t.Cleanup(unlock)
	return unlock
}

// The holder's context would be canceled by the time that the confirmations from before the growth
// have expired.
func TestGoHolderIsNotNotifiedOfGrowthFromOne(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c, nodes := cluster.Start(t, 1, cluster.Setup{Size: 1, Silence: expect.ProductSilence})
	first, key := nodes[0], cluster.Atom("leader")
	entry := cluster.Put(t, first, key, 1, cluster.Options{PIDs: cluster.PIDs(first.Spawn())})
	lost := first.Lost(key, entry.Rev, time.Minute)
	joining := func(c *agent.Config) { c.Size = 3 }
	nodes = append(nodes, c.StartNode(2, joining), c.StartNode(3, joining))
	c.WaitSeatsOnAll(3, 1, nodes...)
	cluster.OnFirst(t, c, 0, "", "resize", "3")
	select {
	case loss := <-lost:
		require.Fail(t, "the holder was notified", "%+v", loss)
	case <-time.After(3 * time.Second): // longer than a confirmation counts
	}
	cluster.Holds(t, nodes, key, entry)
	require.NoError(t, nodes[1].Release(key, entry.Rev))
	expect.Receive(t, "the notification", lost)
}
