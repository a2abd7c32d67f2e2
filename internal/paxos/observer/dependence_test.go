package observer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
)

// A stopping member that waits until no holder depends on it causes no notification.
func TestHoldersDependOnMemberUntilAnotherOneConfirms(t *testing.T) {
	for _, waits := range []bool{true, false} {
		c := newCluster(t)
		members, _ := c.seated()
		holder, returning, stopping := members[0], members[1], members[2]
		x := holder.own(confirm.Target{Key: k, Rev: holder.put(k, holder.tie())})
		c.stays(x)
		depends := func() bool { return holder.in.HoldersDependOn([]string{stopping.name}) }
		require.False(t, depends())

		c.Partition(holder, returning)
		c.pass(validity)
		c.Connect(holder, returning)
		c.pass(5)
		require.True(t, depends())
		require.False(t, holder.in.HoldersDependOn([]string{stopping.name, holder.name}), "its own node stops")
		for began := c.Now; waits && depends(); c.pass(1) {
			require.Less(t, c.Now-began, int64(2*validity))
		}
		c.Partition(holder, stopping)
		c.pass(2 * validity)
		require.Equal(t, waits, x.at == 0)
	}
}
