package api_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

func TestNewLeaderElectedWhenNodeStops(t *testing.T) {
	t.Parallel()
	stores := storetest.StartThree(t)
	ctx := apptest.Context(t)
	terms := make(chan int, len(stores))
	for i, kv := range stores {
		go kv.Campaign(ctx, "leader", func(ctx context.Context, _ uint64) error {
			terms <- i
			<-ctx.Done()
			return context.Cause(ctx)
		})
	}
	first := expect.Receive(t, "a leader", terms)
	require.NoError(t, stores[first].Close())
	require.NotEqual(t, first, expect.Receive(t, "another leader", terms))
}

func TestWatchClusterNeedsRunningStore(t *testing.T) {
	_, err := paxoskv.Default().WatchCluster(t.Context())
	require.ErrorIs(t, err, paxoskv.ErrClosed)
}

// WatchCluster reports the loss and return of the quorum, and other changes of the cluster.
func TestWatchClusterReportsQuorumChanges(t *testing.T) {
	t.Parallel()
	nodes := storetest.NewNetwork(t)
	stores := nodes.StartMembers()
	ctx, stop := context.WithCancel(apptest.Context(t))
	infos, err := stores[0].WatchCluster(ctx)
	require.NoError(t, err)
	until := func(what string, holds func(paxoskv.ClusterInfo) bool) {
		t.Helper()
		for !holds(expect.Receive(t, what, infos)) {
		}
	}
	until("the quorum", func(i paxoskv.ClusterInfo) bool { return i.Quorum && len(i.Members) == 3 })
	require.NoError(t, stores[2].Close())
	until("the end of a member", func(i paxoskv.ClusterInfo) bool { return i.Quorum && len(i.Members) == 2 })
	require.NoError(t, stores[0].Resize(ctx, 2))
	until("the new size", func(i paxoskv.ClusterInfo) bool { return i.Size == 2 && len(i.Seats) == 2 })
	require.NoError(t, stores[1].Close())
	until("the loss of the quorum", func(i paxoskv.ClusterInfo) bool { return !i.Quorum })
	nodes.Start(1)
	until("the next quorum", func(i paxoskv.ClusterInfo) bool { return i.Quorum })
	stop()
	for range infos { // it is closed
	}
}
