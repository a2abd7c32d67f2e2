package observer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
)

// A feed catches up only after it has read every changed key of its bucket, which takes long after
// a replacement. The members confirm a holder meanwhile, so only its deadline can end it.
func TestHolderOnSpareIsNotifiedAtDeadlineWhileFeedLags(t *testing.T) {
	for _, source := range []string{"its put", "a read", "a renewal"} {
		t.Run(source, func(t *testing.T) {
			c := newCluster(t)
			members, spare := c.seated()
			c.stalled = func(e paxos.Envelope) bool {
				_, isInventory := e.Body.(paxos.Inventory)
				return isInventory
			}
			deadline := paxos.Tie{Kind: paxos.TieTime, Deadline: c.Now + 2*validity}
			target := confirm.Target{Key: k, Rev: members[0].put(k, deadline)}
			if source == "its put" {
				target.Ties = []paxos.Tie{deadline}
			}
			spare.dropsReads = source != "a read"
			x := spare.own(target)
			if source == "a renewal" {
				deadline.Deadline += validity
				id := spare.start(paxos.Request{Kind: paxos.Swap, Key: k, Rev: target.Rev, Value: "v", Ties: []paxos.Tie{deadline}})
				c.pass(10)
				require.True(t, c.Results[id].Mine)
			}
			c.pass(deadline.Deadline - c.Now - 1)
			require.Zero(t, x.at)
			c.within(2, true, x)
		})
	}
}
