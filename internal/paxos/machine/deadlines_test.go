package machine

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const hour = 3600_000

// This covers keys that are erased long before their deadlines, and keys that expire together,
// which takes several steps.
func TestManyDeadlinesLeaveNoState(t *testing.T) {
	const keys, step = 5001, 1000
	for name, early := range map[string]bool{"erased early": true, "passed": false} {
		t.Run(name, func(t *testing.T) {
			l := running(t, 1, "a")
			n, until := l.Nodes["a"], l.Now+hour
			revs := make([]paxos.Rev, keys)
			for i := range revs {
				revs[i] = l.op("a", paxos.Request{Kind: paxos.Put, Key: paxos.Key(fmt.Sprint(i)), Ties: []paxos.Tie{{Kind: paxos.TieTime, Deadline: until + int64(i)}}}).Entry.Rev
			}
			for i, rev := range revs {
				if early {
					l.op("a", paxos.Request{Kind: paxos.Release, Key: paxos.Key(fmt.Sprint(i)), Rev: rev})
				}
			}
			if !early {
				require.LessOrEqual(t, n.Next(), int64(1000), "the member has work before")
				l.Now += 2 * hour
				l.Run(100)
				left, any := n.Acceptor.Ties.UntilDeadline(l.Now)
				require.True(t, any && left == 0, "some are left")
				require.Zero(t, n.Next())
				l.Run(100 * keys / step * 2)
			}
			_, _, ties := n.Acceptor.Held()
			require.Zero(t, ties)
		})
	}
}
