package observer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
)

// A holder on an isolated node is notified while the other members still return its entry. They
// erase the entry once they detect the partition, and the node learns of the erasure after the
// partition heals.
func TestHolderNotifiedBeforeErasure(t *testing.T) {
	for name, onSpare := range map[string]bool{"member": false, "spare": true} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			others, n := c.seated()
			if !onSpare {
				n, others = others[0], others[1:]
			}
			get := func() paxos.Result {
				id := others[0].start(paxos.Request{Kind: paxos.Get, Key: k})
				c.pass(1000)
				return c.Results[id]
			}
			rev := n.put(k, n.tie())
			holder := n.own(confirm.Target{Key: k, Rev: rev})
			c.stays(holder)
			for _, peer := range others {
				c.Mute(n, peer)
			}
			c.within(validity, false, holder)
			require.Equal(t, rev, get().Entry.Rev)

			for _, peer := range others {
				c.Partition(n, peer)
			}
			require.Equal(t, paxos.NotFound, get().Kind)
			c.UnmuteAll()
			for _, peer := range others {
				c.Connect(n, peer)
			}
			c.pass(paxos.MaxSuspicion + 1000)
			c.within(500, true, n.own(confirm.Target{Key: k, Rev: rev}))
			require.True(t, n.w.feeds.IsIdle())
		})
	}
}
