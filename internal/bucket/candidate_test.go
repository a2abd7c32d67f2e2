package bucket

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/internal/store/storetest"
)

// A candidate is told as soon as this member votes to erase the entry, and at once if it has done so before.
// Erasures of earlier entries do not count.
func TestCandidatesHearOfTheFirstVote(t *testing.T) {
	h := storetest.Alone(t, store.Options{})
	key, err := h.Bucket.Key("lock")
	require.NoError(t, err)
	held := putTied(t, h.Bucket, "lock", storetest.Nodes(h.Name()))
	later := held
	later.Counter += 1000
	erase := func(prev paxos.Rev) { // another node begins, and goes no further
		from := paxos.NodeID{Name: "other@host", Incarnation: 1}
		later.Counter, later.Proposer = later.Counter+1, from
		cfg, _, _ := h.Membership()
		frame, err := codec.AppendFrame(nil, from, h.Self(), []paxos.Envelope{{From: from, To: h.Self(), Cluster: cfg.Cluster, Epoch: cfg.Epoch,
			Body: paxos.Accept{Key: key, Ballot: later, Entry: &paxos.Entry{Rev: later, Prev: prev, Tombstone: true}}}})
		require.NoError(t, err)
		h.Receive(frame)
	}
	ends := make(chan error, 1)
	waits := func() (yes bool) {
		h.Watches(func(w *watch.Watches, _ *paxos.Output) { yes = w.HasCandidate(key) })
		return yes
	}
	await := func() {
		Rely(t.Context(), h.Bucket, "lock", watch.Holder{Rev: held, Next: true}, func(err error) { ends <- err })
	}
	await()
	require.Eventually(t, waits, time.Minute, time.Millisecond)
	erase(paxos.Rev{Counter: 1})
	require.True(t, waits())
	erase(held)
	require.ErrorIs(t, <-ends, status.ErrErased)
	await()
	require.ErrorIs(t, <-ends, status.ErrErased)
	require.False(t, waits())
}
