//go:build linux

package chaos

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

var startsCount = flag.Int("starts.count", 6, "how many times a cluster is started")

// Three nodes are one cluster 10 s after the last of them, whether they start at the same moment or
// in random order with pauses between them.
func TestConcurrentStartsFormOneCluster(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	for i := range *startsCount {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			c, r := cluster.New(t, cluster.Setup{Silence: expect.ProductSilence}), rand.New(rand.NewPCG(uint64(i), 0))
			var nodes [3]*cluster.Node
			var starts sync.WaitGroup
			for _, j := range r.Perm(3) {
				if i%2 == 1 {
					time.Sleep(time.Duration(r.Int64N(int64(3 * time.Second))))
				}
				starts.Go(func() { nodes[j] = c.StartNode(j+1, func(a *agent.Config) { a.Timing = paxos.DefaultTiming }) })
			}
			starts.Wait()
			began := time.Now()
			c.WaitReady(nodes[:]...)
			require.Less(t, time.Since(began), 10*time.Second)
		})
	}
}
