package api_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// Both Watch and WatchAll report the entries of a key, with all their options.
func TestWatchReportsEntriesWithTheirTies(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	kv := apptest.Handle(t, n)
	ctx := apptest.Context(t)
	key := etf.Tuple{etf.Atom("lock"), 1}
	one, err := kv.Watch(ctx, key)
	require.NoError(t, err)
	all, err := kv.WatchAll(ctx)
	require.NoError(t, err)
	both := func(what string) paxoskv.Event {
		e := expect.Receive(t, what, one)
		require.Equal(t, e, expect.Receive(t, what, all))
		return e
	}
	require.Equal(t, paxoskv.Event{Kind: paxoskv.Current}, both("nothing is there"))

	_, err = kv.Put(ctx, "other", 0)
	require.NoError(t, err)
	require.Equal(t, "other", expect.Receive(t, "another key", all).Key)
	owner := apptest.Spawn(t, n)
	until := time.UnixMilli(time.Now().Add(time.Hour).UnixMilli())
	first, err := kv.Put(ctx, key, etf.Map{"a": 1}, paxoskv.TiedToPID(owner.Self()), paxoskv.TiedToNode(n.Name()),
		paxoskv.TiedToKey("other"), paxoskv.Until(until))
	require.NoError(t, err)
	require.Equal(t, paxoskv.Event{Kind: paxoskv.Chosen, Entry: paxoskv.Entry{Key: key, Rev: first.Rev, Since: first.Rev, Value: first.Value, Raw: first.Raw,
		Ties: paxoskv.Ties{PIDs: []etf.Pid{owner.Self()}, Nodes: []string{n.Name()}, Keys: []any{"other"}, Until: until}}},
		both("it is chosen"))

	owner.Kill()
	require.Equal(t, paxoskv.Event{Kind: paxoskv.Erased, Entry: paxoskv.Entry{Key: key, Rev: first.Rev}}, both("it is erased"))
	second, err := kv.Put(ctx, key, 2)
	require.NoError(t, err)
	e := both("it is chosen again")
	require.Equal(t, second.Rev, e.Rev)
	require.True(t, first.Rev.Compare(second.Rev) < 0)

	// A later watch first gets the current entry.
	late, err := kv.Watch(ctx, key)
	require.NoError(t, err)
	require.Equal(t, e, expect.Receive(t, "what holds", late))
	require.Equal(t, paxoskv.Current, expect.Receive(t, "the end of it", late).Kind)
}

func TestWatchClosesWithContextOrNode(t *testing.T) {
	n := apptest.Store(t)
	ctx, cancel := context.WithCancel(context.Background())
	one, err := paxoskv.Watch(ctx, "k")
	require.NoError(t, err)
	cancel()
	expect.Eventually(t, "the channel is closed", func() bool { _, open := <-one; return !open })

	all, err := paxoskv.Default().WatchAll(context.Background())
	require.NoError(t, err)
	n.Stop()
	expect.Eventually(t, "the channel is closed", func() bool { _, open := <-all; return !open })
}

// A receiver that does not read delays no other caller.
func TestSlowWatcherGetsMissed(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	kv := apptest.Handle(t, n)
	ctx := apptest.Context(t)
	all, err := kv.WatchAll(ctx)
	require.NoError(t, err)
	require.Equal(t, paxoskv.Current, expect.Receive(t, "nothing is there", all).Kind)
	const keys = 5000
	for i := range keys {
		_, err := kv.Put(ctx, i, i)
		require.NoError(t, err)
	}
	missed, told := 0, make(map[any]bool)
	for e := range all {
		switch e.Kind {
		case paxoskv.Missed:
			missed++
			clear(told)
		case paxoskv.Chosen:
			require.Equal(t, e.Key, e.Value)
			told[e.Key] = true
		case paxoskv.Current:
			require.Positive(t, missed)
			require.Len(t, told, keys)
			return
		}
	}
	require.Fail(t, "the watch has ended")
}

// lost waits until the context of While is canceled, and returns the cause.
func lost(ctx context.Context, kv *paxoskv.Store, e paxoskv.Entry) <-chan error {
	why := make(chan error, 1)
	holds, _ := kv.While(ctx, e)
	context.AfterFunc(holds, func() { why <- context.Cause(holds) })
	return why
}

func TestWhileCanceledOnErasureOrClose(t *testing.T) {
	n := apptest.Store(t)
	ctx := apptest.Context(t)
	owner := apptest.Spawn(t, n)
	first, err := paxoskv.Put(ctx, "k", 1, paxoskv.TiedToPID(owner.Self()))
	require.NoError(t, err)
	over := lost(ctx, paxoskv.Default(), first)
	owner.Kill()
	require.ErrorIs(t, expect.Receive(t, "the loss", over), paxoskv.ErrErased)

	until := shortLived(t, ctx, paxoskv.Default(), "u", 20*time.Millisecond)
	require.ErrorIs(t, expect.Receive(t, "the loss", lost(ctx, paxoskv.Default(), until)), paxoskv.ErrErased)

	short, cancel := context.WithCancelCause(ctx)
	second, err := paxoskv.Put(ctx, "k", 2, paxoskv.TiedToNode(n.Name()))
	require.NoError(t, err)
	over = lost(short, paxoskv.Default(), second)
	why := errors.New("no more")
	cancel(why)
	require.ErrorIs(t, expect.Receive(t, "the end", over), why)

	over = lost(context.Background(), paxoskv.Default(), second)
	n.Stop()
	require.ErrorIs(t, expect.Receive(t, "the end of the store", over), paxoskv.ErrClosed)
}

// A process that repeats its put finds that it already holds the key, and is notified of the later
// erasure.
func TestWhileWorksAfterRepeatedPut(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	kv := apptest.Handle(t, n)
	ctx := apptest.Context(t)
	owner, other := apptest.Spawn(t, n), apptest.Spawn(t, n).Self()
	first, err := kv.Put(ctx, "k", 1, paxoskv.TiedToPID(owner.Self()))
	require.NoError(t, err)
	require.True(t, first.Created)
	again, err := kv.Put(ctx, "k", 1, paxoskv.TiedToPID(owner.Self()))
	require.NoError(t, err)
	require.False(t, again.Created)
	got, err := kv.Get(ctx, "k")
	require.NoError(t, err)
	for _, r := range []paxoskv.Entry{first, again, got} {
		require.Equal(t, first.Rev, r.Rev)
		require.Equal(t, paxoskv.Ties{PIDs: []etf.Pid{owner.Self()}}, r.Ties)
		require.True(t, r.HeldBy(owner.Self()))
		require.False(t, r.HeldBy(other))
	}
	over := lost(ctx, kv, again)
	owner.Kill()
	require.ErrorIs(t, expect.Receive(t, "the loss", over), paxoskv.ErrErased)
}

// shortLived puts a key with a deadline after d, or later if the put takes that long.
func shortLived(t *testing.T, ctx context.Context, kv *paxoskv.Store, key any, d time.Duration, opts ...paxoskv.PutOption) paxoskv.Entry {
	t.Helper()
	for ; ; d *= 2 {
		res, err := kv.Put(ctx, key, 1, append(opts, paxoskv.Until(time.Now().Add(d)))...)
		if errors.Is(err, paxoskv.ErrInvalidValue) && d < expect.Timeout {
			continue
		}
		require.NoError(t, err)
		return res
	}
}
