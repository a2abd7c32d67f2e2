package observer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
)

// Gets of a closed feed may return when the bucket has a new one. They may miss entries that were
// put since.
func TestFeedIgnoresReadsOfClosedFeed(t *testing.T) {
	c := newCluster(t)
	members, spare := c.seated()
	s := spare.subscribe(k)
	old := map[paxos.Read]bool{}
	for i := range uint64(50) {
		spare.step(func(out *paxos.Output) {
			spare.w.OnMissed(paxos.Chosen{Key: k, Ballot: paxos.Ballot{Counter: i + 1}}, out)
		}) // one more get
		c.pass(1)
		for _, r := range spare.reads {
			old[r] = true
		}
	}
	require.NotEmpty(t, old)
	spare.step(func(out *paxos.Output) { spare.in.Unsubscribe(spare.time(), s.Subscriber, out) })

	x := spare.own(confirm.Target{Key: k, Rev: members[0].put(k, members[0].tie())})
	for range 50 {
		c.pass(1)
		for r := range old {
			spare.step(func(out *paxos.Output) {
				spare.in.OnReadResult(spare.time(), r, paxos.Result{Kind: paxos.NotFound}, true, out)
			})
		}
	}
	c.stays(x)
}

// A subscriber that does not take its events adds nothing to the output of later steps.
func TestSubscriberGetsOneNoticeUntilItTakes(t *testing.T) {
	c := newCluster(t)
	members, _ := c.seated()
	n := members[0]
	s := n.subscribe("")
	c.pass(1000)
	n.put(k + "1")
	n.put(k + "2")
	require.Equal(t, 1, s.notices)
	require.Len(t, s.take(), 3)
	n.put(k + "3")
	require.Equal(t, 2, s.notices)
}
