package bucket_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

func TestWatchReportsEvictedValues(t *testing.T) {
	t.Parallel()
	n := newEvictingNet(t, driver.Limits{})
	want := make(map[paxos.Rev]paxos.Value)
	for i := range 15 { // several windows, and several surveys
		for _, a := range []bucket.Answer{n.put(fmt.Sprint(i, "mutable"), paxos.Mutable), n.put(fmt.Sprint(i, "permanent"))} {
			want[a.Rev] = a.Value
		}
	}
	s := bucket.SubscribeAll(n.buckets[1])
	defer s.Close()
	for e := next(t, s); e.Kind != watch.Current; e = next(t, s) {
		require.Equal(t, watch.Chosen, e.Kind)
		require.True(t, e.Entry.Value == want[e.Rev])
		delete(want, e.Rev)
	}
	require.Zero(t, len(want))
	later := n.put("later", paxos.Mutable)
	require.True(t, next(t, s).Entry.Value == later.Value)
}

func TestWatchOfEvictedPermanentKeyNeedsNoQuorum(t *testing.T) {
	t.Parallel()
	n := newEvictingNet(t, driver.Limits{})
	want := n.put("k")
	n.isolate(n.buckets[1])
	s, err := bucket.Subscribe(n.buckets[1], "k")
	require.NoError(t, err)
	defer s.Close()
	require.True(t, next(t, s).Entry.Value == want.Value)
	require.Equal(t, watch.Current, next(t, s).Kind)
}
