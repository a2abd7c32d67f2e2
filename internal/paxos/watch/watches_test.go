package watch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Gets for a feed that has ended may come back when there is another one for the same bucket. They say nothing of what
// was put since.
func TestReadsOfAnEarlierFeed(t *testing.T) {
	c := newCluster(t)
	members, spare := c.seated()
	var s *Subscriber
	spare.watch(func(out *paxos.Output) { s = spare.w.Subscribe(prefix, k, 10, out) })
	old := map[paxos.Read]bool{}
	for i := range uint64(50) {
		spare.watch(func(out *paxos.Output) { spare.w.OnMissed(paxos.Chosen{Key: k, Ballot: rev(i + 1)}, out) }) // one more get
		c.pass(1)
		for _, r := range spare.reads {
			old[r] = true
		}
	}
	require.NotEmpty(t, old)
	spare.w.Unsubscribe(s)

	x := spare.own(Holder{Key: k, Rev: members[0].put(k, members[0].tie())})
	for range 50 {
		c.pass(1)
		for r := range old {
			spare.watch(func(out *paxos.Output) { spare.w.Got(r, paxos.Result{Kind: paxos.NotFound}, true, out) })
		}
	}
	c.stays(x)
}
