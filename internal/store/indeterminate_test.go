package store_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/internal/store/faketest"
	"github.com/paxoskv/paxoskv/internal/store/storetest"
)

// cancelOnceSent runs change on the node of bs[0], and cancels it when the first frame with a
// new entry leaves that node. Only that frame arrives; the replies and all later frames are lost.
func cancelOnceSent(t *testing.T, n storetest.Net, bs []*store.Bucket, change func(context.Context) error) error {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var once sync.Once
	n.SetLeaves(func(from *faketest.Life[*store.Store], frame []byte) {
		_, _, envs, _ := new(codec.Decoder).Decode(frame)
		for _, e := range envs {
			p, fast := e.Body.(paxos.Prepare)
			if _, accept := e.Body.(paxos.Accept); from.Store == bs[0].Store() && (accept || fast && p.Entry != nil) {
				once.Do(func() {
					n.Mute(bs[0], bs[1], true)
					n.Mute(bs[0], bs[2], true)
					cancel()
				})
			}
		}
	})
	defer n.SetLeaves(nil)
	return change(ctx)
}

// One peer has accepted the entry of a cancelled put. No client touches the key again, and yet
// the outcome is decided: a quorum accepts an entry at one ballot.
func TestCancelledPutIsSettled(t *testing.T) {
	n, bs := storetest.NewNet(t, 3, 3, nil)
	err := cancelOnceSent(t, n, bs, func(ctx context.Context) error {
		_, err := storetest.Put(ctx, bs[0], store.Query{Key: "k", Value: 1})
		return err
	})
	require.ErrorIs(t, err, status.ErrIndeterminate)
	n.Mute(bs[0], bs[1], false)
	n.Mute(bs[0], bs[2], false)
	key, err := bs[0].Key("k")
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		_, chosen := bs[0].Known(key)
		return chosen || voided(bs[0], key)
	}, time.Minute, time.Millisecond)
}

// voided reports whether a member stores a tombstone for key.
func voided(b *store.Bucket, key paxos.Key) (yes bool) {
	_, answers, end := b.Inspect(key)
	defer end()
	for range 3 {
		select {
		case env := <-answers:
			e := env.Body.(paxos.Answer).Vote.Entry
			yes = yes || e != nil && e.IsVoid()
		case <-time.After(time.Second):
		}
	}
	return yes
}

func TestCancelledReleaseIsIndeterminate(t *testing.T) {
	n, bs := storetest.NewNet(t, 3, 3, nil)
	held, err := storetest.Put(t.Context(), bs[0], store.Query{Key: "k", Value: 1, Ties: storetest.Until(time.Now().Add(time.Hour))})
	require.NoError(t, err)
	err = cancelOnceSent(t, n, bs, func(ctx context.Context) error { return bs[0].Release(ctx, "k", held.Rev, store.Retry) })
	require.ErrorIs(t, err, status.ErrIndeterminate)
	require.ErrorIs(t, err, context.Canceled)
}

func TestCancelledEmptyIsIndeterminate(t *testing.T) {
	n, others := storetest.NewNet(t, 3, 3, nil)
	bs := emptiable("jobs", others...)
	put(t, bs[0], "k", 1)
	_, err := get(t, bs[0], "k")
	require.NoError(t, err)
	current, err := bs[0].Generation(t.Context())
	require.NoError(t, err)
	err = cancelOnceSent(t, n, bs, func(ctx context.Context) error { return bs[0].EndGeneration(ctx, current) })
	require.ErrorIs(t, err, status.ErrIndeterminate)
}

func TestRepeatedEndGenerationKeepsLaterKeys(t *testing.T) {
	_, others := storetest.NewNet(t, 3, 3, nil)
	bs := emptiable("jobs", others...)
	put(t, bs[0], "old", 1)
	first, err := bs[0].Generation(t.Context())
	require.NoError(t, err)
	require.NoError(t, bs[1].EndGeneration(t.Context(), first))
	put(t, bs[1], "new", 2)
	require.NoError(t, bs[0].EndGeneration(t.Context(), first))
	_, err = get(t, bs[2], "old")
	require.ErrorIs(t, err, status.ErrNotFound)
	_, err = get(t, bs[2], "new")
	require.NoError(t, err)
}
