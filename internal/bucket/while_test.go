package bucket

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/internal/store/faketest"
	"github.com/paxoskv/paxoskv/internal/store/storetest"
	"github.com/paxoskv/paxoskv/tests/parts"
)

// silentWire is a distribution with a given Silence.
type silentWire struct{ silence time.Duration }

func (w silentWire) Link(string) (uint32, uint64)       { return 7, 1 }
func (w silentWire) Dial(context.Context, string) error { return nil }
func (w silentWire) Silence() time.Duration             { return w.silence }

func putTied(t *testing.T, b *store.Bucket, key any, ties []paxos.Tie) paxos.Rev {
	t.Helper()
	a, err := put(b, store.Query{Key: key, Value: 1, Ties: ties})
	require.NoError(t, err)
	require.True(t, a.Created)
	return a.Rev
}

func lose(ctx context.Context, b *store.Bucket, key any, rev paxos.Rev) <-chan error {
	lost := make(chan error, 1)
	go func() { lost <- AwaitLoss(ctx, b, key, rev) }()
	return lost
}

// stays checks that an owner is not told until the answers to the first questions are out of date.
func stays(t *testing.T, b *store.Bucket, lost <-chan error) {
	t.Helper()
	select {
	case err := <-lost:
		require.Fail(t, "told too early", "%v", err)
	case <-time.After(b.Store().Silence() * 3 / 5):
	}
}

// An owner is notified while the others still believe that its node is connected, and so
// before they can erase its entry: on a member, and on a node without a seat.
func TestLostBeforeTheOthersSuspect(t *testing.T) {
	parts.Long(t)
	for name, at := range map[string]int{"member": 0, "no seat": 3} {
		t.Run(name, func(t *testing.T) {
			// The nodes accept a longer silence than their questions take on a busy machine.
			net, bs := storetest.NewNet(t, 3, 4, silentWire{4 * time.Second})
			if at == 3 {
				at = seatless(bs)
			}
			b := bs[at]
			var others []*store.Bucket // that have a seat
			for i, o := range bs {
				if i != at && i != seatless(bs) {
					others = append(others, o)
				}
			}
			rev := putTied(t, b, "k", storetest.Nodes(b.Store().Name()))
			lost := lose(context.Background(), b, "k", rev)
			stays(t, b, lost)
			net.Mute(b, others[0], true)
			stays(t, b, lost)
			for _, o := range others[1:] {
				net.Mute(b, o, true)
			}
			require.ErrorIs(t, faketest.Receive(t, "the loss", lost), status.ErrNoQuorum)
			a, err := getNow(t, others[0], "k")
			require.NoError(t, err)
			require.Equal(t, rev, a.Rev)
			require.ErrorIs(t, AwaitLoss(context.Background(), b, "k", rev), status.ErrNoQuorum, "asked again, in the silence")

			for _, o := range others {
				net.Cut(b, o, true)
			}
			require.Eventually(t, func() bool {
				_, err := getNow(t, others[0], "k")
				return err != nil
			}, faketest.Patience, time.Millisecond, "erased once the cut is seen")
			for _, o := range others {
				net.Cut(b, o, false)
				net.Mute(b, o, false)
			}
			require.Eventually(t, func() bool { // the others confirm it again once it is back
				return errors.Is(AwaitLoss(context.Background(), b, "k", rev), status.ErrErased)
			}, faketest.Patience, time.Millisecond)
			require.Eventually(t, func() bool { return !watches(b) }, faketest.Patience, time.Millisecond)
		})
	}
}

// seatless is the bucket on the node that has no seat.
func seatless(bs []*store.Bucket) (i int) {
	for i, b := range bs {
		if cfg, _, _ := b.Store().Membership(); !cfg.Has(b.Store().Self()) {
			return i
		}
	}
	return -1
}

// A broken connection is noticed at once by its own end.
func TestLostByABrokenConnection(t *testing.T) {
	// The last confirmations are valid for longer than receive waits.
	net, bs := storetest.NewNet(t, 3, 3, silentWire{4 * faketest.Patience})
	rev := putTied(t, bs[0], "k", storetest.Nodes(bs[0].Store().Name()))
	lost := lose(context.Background(), bs[0], "k", rev)
	net.Cut(bs[0], bs[1], true)
	net.Cut(bs[0], bs[2], true)
	require.ErrorIs(t, faketest.Receive(t, "the loss, not by waiting for answers", lost), status.ErrNoQuorum)
}
