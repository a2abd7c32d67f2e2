package api_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// lease is a key with named bytes. A handle without Text encodes it as a text handle of release 0.4
// does.
func lease(rest ...etf.Term) etf.Tuple {
	return append(etf.Tuple{[]byte("lease"), net.IP{10, 0, 0, 7}}, rest...)
}

// binaryLease is lease as a text handle of release 0.5 encodes it.
func binaryLease(rest ...etf.Term) etf.Tuple {
	return append(etf.Tuple{[]byte("lease"), []byte{10, 0, 0, 7}}, rest...)
}

// keyForms is a store in which a release has written the keys of the form stored.
type keyForms struct {
	textActor
	ctx    context.Context
	text   *paxoskv.Store
	ok     func(paxoskv.Entry, error) paxoskv.Entry
	stored func(...etf.Term) etf.Tuple
}

func startKeyForms(t *testing.T) keyForms {
	n := apptest.Store(t)
	actor, plain := apptest.Spawn(t, n), apptest.Handle(t, n)
	a := textActor{actor, paxoskv.Servers{Timeout: expect.Timeout}.Text(), plain}
	return keyForms{a, apptest.Context(t), plain.Text(), succeeding(t), lease}
}

func eachKeyForm(t *testing.T, test func(*testing.T, keyForms)) {
	for release, stored := range map[string]func(...etf.Term) etf.Tuple{"0.4": lease, "0.5": binaryLease} {
		t.Run(release, func(t *testing.T) {
			f := startKeyForms(t)
			f.stored = stored
			test(t, f)
		})
	}
}

// plant puts the value 1 as the release does.
func (f keyForms) plant(n int, opts ...paxoskv.PutOption) paxoskv.Entry {
	return f.ok(f.plain.Put(f.ctx, f.stored(n), 1, opts...))
}

func (f keyForms) value(n int) any { return f.ok(f.plain.Get(f.ctx, f.stored(n))).Value }

func (f keyForms) count(t *testing.T) int { return storetest.Count(t, f.plain.Keys(f.ctx)) }

func TestKeyFormsHaveOneWriteOnceValue(t *testing.T) {
	t.Parallel()
	eachKeyForm(t, func(t *testing.T, f keyForms) {
		want := f.plant(1)
		want.Key, want.Created = lease(1), false
		require.Equal(t, want, f.ok(f.text.Get(f.ctx, lease(1))))
		require.Equal(t, want, f.ok(f.text.Get(f.ctx, lease(1), paxoskv.Stale())))
		require.Equal(t, want, f.ok(f.text.Put(f.ctx, lease(1), 2)))
		require.Equal(t, want, f.ok(f.text.Once(f.ctx, lease(1), nil)))
		require.Equal(t, want, f.ok(f.Put(lease(1), 2).Call(f.Actor)))
		f.Get(lease(1)).Send(f.Actor, nil)
		require.Equal(t, want, awaitText[paxoskv.MessageReply[paxoskv.Entry]](t, f.textActor).Value)
		info, err := f.text.Info(f.ctx, lease(1))
		require.Equal(t, want, f.ok(info.Entry, err))
		require.Equal(t, want.Rev, storetest.ResultOf(t, f.Process, f.Info(lease(1)))[0].Rev)

		_, err = f.text.Set(f.ctx, lease(1), 2)
		require.ErrorIs(t, err, paxoskv.ErrRefused)
		require.ErrorIs(t, storetest.ErrorOf(f.Process, f.Set(lease(1), 2)), paxoskv.ErrRefused)
		require.ErrorIs(t, f.text.DeleteKey(f.ctx, lease(1)), paxoskv.ErrRefused)
		_, err = f.text.Put(f.ctx, lease(1), make(chan int))
		require.ErrorIs(t, err, paxoskv.ErrBadTerm)
		require.Equal(t, 1, f.count(t))
	})
}

func TestKeyFormsAreFoundAtAnyDepth(t *testing.T) {
	t.Parallel()
	f, ip := startKeyForms(t), net.IP{10, 0, 0, 7}
	for i, key := range []any{ip, []net.IP{ip}, &net.IPNet{IP: ip}, map[int]any{1: &ip}, etf.Tuple{net.IP(nil)}} {
		f.ok(f.plain.Put(f.ctx, key, i))
		require.Equal(t, i, f.ok(f.text.Get(f.ctx, key)).Value)
	}
	cyclic := make(etf.Tuple, 2)
	cyclic[0], cyclic[1] = cyclic, cyclic
	_, err := f.text.Get(f.ctx, cyclic)
	require.ErrorIs(t, err, paxoskv.ErrBadTerm)
}

func TestKeyFormsAreChangedInPlace(t *testing.T) {
	t.Parallel()
	eachKeyForm(t, func(t *testing.T, f keyForms) {
		ctx, text, hour := f.ctx, f.text, paxoskv.TTL(time.Hour)
		f.plant(1, hour)
		e := f.ok(text.Set(ctx, lease(1), 2, hour))
		holds, cancel := text.While(ctx, e)
		defer cancel()
		e = f.ok(text.Swap(ctx, e, 3))
		e = f.ok(text.RenewFor(ctx, e, 2*time.Hour))
		f.ok(text.Update(ctx, lease(1), func(e paxoskv.Entry) (any, error) { return e.Value.(int) + 1, nil }))
		require.Equal(t, 4, f.value(1))
		f.ok(text.Put(ctx, "put", 1, paxoskv.TiedToKey(lease(1))))
		tied := f.ok(text.Set(ctx, "set", 1, paxoskv.TiedToKey(lease(1))))
		f.ok(text.Swap(ctx, tied, 2, paxoskv.TiedToKey(lease(1))))
		require.NoError(t, holds.Err())
		require.NoError(t, text.Release(ctx, e))
		<-holds.Done()
		require.ErrorIs(t, context.Cause(holds), paxoskv.ErrErased)

		f.plant(2, hour)
		require.NoError(t, text.Delete(ctx, f.ok(text.Get(ctx, lease(2)))))
		f.plant(2, hour)
		require.NoError(t, text.DeleteKey(ctx, lease(2)))
		require.ErrorIs(t, text.DeleteKey(ctx, lease(2)), paxoskv.ErrNotFound)
	})
}

func TestKeyFormsAreChangedByServers(t *testing.T) {
	t.Parallel()
	eachKeyForm(t, func(t *testing.T, f keyForms) {
		a, hour := f.textActor, paxoskv.TTL(time.Hour)
		f.plant(1, hour)
		require.ErrorIs(t, storetest.ErrorOf(a.Process, a.Set(lease(1), 2)), paxoskv.ErrLocked)
		require.ErrorIs(t, storetest.ErrorOf(a.Process, a.Set(lease(1), "text", hour)), paxoskv.ErrRefused)
		e := storetest.ResultOf(t, a.Process, a.Set(lease(1), 2, hour))
		e = storetest.ResultOf(t, a.Process, a.Swap(e, 3))
		e = storetest.ResultOf(t, a.Process, a.RenewFor(e, 2*time.Hour))
		require.Equal(t, []any{lease(1), 3}, []any{e.Key, f.value(1)})
		storetest.ResultOf(t, a.Process, a.Put("put", 1, paxoskv.TiedToKey(lease(1))))
		storetest.ResultOf(t, a.Process, a.Watch(lease(1)))
		for awaitText[paxoskv.MessageEvent](t, a).Rev != e.Rev {
		}
		storetest.ResultOf(t, a.Process, a.Unwatch(lease(1)))
		storetest.ResultOf(t, a.Process, a.WatchLoss(e))
		storetest.ResultOf(t, a.Process, a.Release(e))
		lost := awaitText[paxoskv.MessageLost](t, a)

		require.Equal(t, f.plant(1, hour).Rev, storetest.ResultOf(t, a.Process, a.Get(lost.Key)).Rev)
		storetest.ResultOf(t, a.Process, a.Delete(storetest.ResultOf(t, a.Process, a.Get(lease(1)))))
		require.True(t, f.plant(1, hour).Created)
		storetest.ResultOf(t, a.Process, a.DeleteKey(lease(1)))
		require.ErrorIs(t, storetest.ErrorOf(a.Process, a.Get(lease(1))), paxoskv.ErrNotFound)
	})
}

func TestKeyFormsInTransactions(t *testing.T) {
	t.Parallel()
	eachKeyForm(t, func(t *testing.T, f keyForms) {
		for n, commit := range []func(*paxoskv.Txn) error{
			func(tx *paxoskv.Txn) error { return tx.Commit(f.ctx) },
			func(tx *paxoskv.Txn) error { return storetest.ErrorOf(f.Process, f.Commit(tx)) },
		} {
			token := f.plant(n, paxoskv.Mutable()).Since.Token
			require.Equal(t, &paxoskv.ConditionError{Key: lease(n), Err: paxoskv.ErrChanged}, commit(f.text.Txn().Create(lease(n), 2)))
			require.ErrorIs(t, commit(f.text.Txn().Set(lease(n), 2).IfHeld(lease(n), token+1)), paxoskv.ErrErased)
			require.NoError(t, commit(f.text.Txn().IfHeld(lease(n), token).Set(lease(n), 2)))
			require.NoError(t, commit(f.text.Txn().Create(n, 1, paxoskv.TiedToKey(lease(n)))))
			f.plant(9, paxoskv.Mutable())
			require.NoError(t, f.text.Transact(f.ctx, []any{lease(n)}, func(tx *paxoskv.Txn, read []paxoskv.Entry) error {
				tx.Set(lease(n), read[0].Value.(int)+1).Set(lease(9), n)
				return nil
			}))
			require.Equal(t, []any{3, n}, []any{f.value(n), f.value(9)})
			require.NoError(t, commit(f.text.Txn().Delete(lease(n))))
			require.True(t, f.plant(n).Created)
		}
	})
}

func TestKeyFormsHaveOneLockHolder(t *testing.T) {
	t.Parallel()
	eachKeyForm(t, func(t *testing.T, f keyForms) {
		a := f.textActor
		old, err := f.plain.Lock(f.ctx, f.stored())
		require.NoError(t, err)
		_, err = f.text.TryLock(f.ctx, lease())
		require.ErrorIs(t, err, paxoskv.ErrLocked)
		require.ErrorIs(t, storetest.ErrorOf(a.Process, a.TryLock(lease(), nil)), paxoskv.ErrLocked)
		leaders, err := f.text.Leader(f.ctx, lease())
		require.NoError(t, err)
		require.Equal(t, old.Token, expect.Receive(t, "the leader", leaders).Rev.Token)

		a.Lock(lease(), nil).Send(a.Actor, nil)
		time.AfterFunc(20*time.Millisecond, old.Unlock) // a slow holder
		reply := awaitText[paxoskv.MessageReply[paxoskv.Rev]](t, a)
		require.NoError(t, reply.Err)
		require.Error(t, old.Context().Err())
		storetest.ResultOf(t, a.Process, a.Unlock(lease(), reply.Value))
		require.Zero(t, f.count(t))

		old, err = f.plain.Lock(f.ctx, f.stored())
		require.NoError(t, err)
		time.AfterFunc(20*time.Millisecond, old.Unlock)
		require.NoError(t, f.text.Campaign(f.ctx, lease(), func(_ context.Context, token uint64) error {
			require.Error(t, old.Context().Err())
			require.Greater(t, token, old.Token)
			for expect.Receive(t, "the next leader", leaders).Rev.Token != token {
			}
			return nil
		}))
		require.Zero(t, f.count(t))
	})
}

func TestKeyFormsOfNames(t *testing.T) {
	t.Parallel()
	eachKeyForm(t, func(t *testing.T, f keyForms) {
		a := f.textActor
		for _, unregister := range []func() error{
			func() error { return f.text.Unregister(f.ctx, lease()) },
			func() error { return storetest.ErrorOf(a.Process, a.Servers.Unregister(lease())) },
		} {
			session, err := f.plain.NewSession(f.ctx)
			require.NoError(t, err)
			require.NoError(t, f.plain.Register(f.ctx, f.stored(), session.PID()))
			require.ErrorIs(t, f.text.Register(f.ctx, lease(), a.Self()), paxoskv.ErrNameTaken)
			require.ErrorIs(t, storetest.ErrorOf(a.Process, a.Register(lease(), a.Self())), paxoskv.ErrNameTaken)
			require.ErrorIs(t, storetest.ErrorOf(a.Process, a.HoldName(lease(), paxoskv.NotifyOnLoss)), paxoskv.ErrNameTaken)
			require.Equal(t, session.PID(), storetest.ResultOf(t, a.Process, a.Whereis(lease())))
			require.NoError(t, unregister())
			_, err = f.text.Whereis(f.ctx, lease())
			require.ErrorIs(t, err, paxoskv.ErrNotFound)
		}
	})
}

func TestKeyFormsOfPrefixes(t *testing.T) {
	t.Parallel()
	f := startKeyForms(t)
	a, some := f.textActor, f.text.WithPrefix(lease())
	fill := func() {
		for i, key := range []any{lease(0), lease(1), binaryLease(2), etf.Tuple{[]byte("lease"), []byte{1}}} {
			f.ok(f.plain.Set(f.ctx, key, i))
		}
	}
	fill()
	require.Equal(t, 3, storetest.Count(t, some.Keys(f.ctx)))
	require.Equal(t, 2, storetest.Count(t, some.Range(f.ctx, paxoskv.StartAfter(lease(0)))))
	require.Len(t, storetest.ResultOf(t, a.Process, a.Keys(lease(), nil)).Entries, 3)
	require.Len(t, storetest.ResultOf(t, a.Process, a.Range(lease(), paxoskv.StartAfter(lease(0)))), 2)
	first := storetest.ResultOf(t, a.Process, a.Range(lease(), paxoskv.Limit(1)))
	require.Equal(t, []any{1, 0}, []any{len(first), first[0].Value})

	events, err := some.WatchAll(f.ctx)
	require.NoError(t, err)
	storetest.ResultOf(t, a.Process, a.WatchPrefix(lease()))
	for range 3 {
		require.Equal(t, paxoskv.Chosen, expect.Receive(t, "an entry", events).Kind)
		for awaitText[paxoskv.MessageEvent](t, a).Kind != paxoskv.Chosen {
		}
	}
	require.Equal(t, paxoskv.Current, expect.Receive(t, "the end", events).Kind)

	deleted, _, err := some.DeletePrefix(f.ctx, lease())
	require.NoError(t, err)
	require.Equal(t, 3, deleted)
	fill()
	require.Equal(t, 3, storetest.ResultOf(t, a.Process, a.DeletePrefix(lease())).Deleted)
}

func TestKeyFormsInPages(t *testing.T) {
	t.Parallel()
	f := startKeyForms(t)
	for n := range 3 { // two of these values fill a page
		f.ok(f.plain.Put(f.ctx, lease(n), make([]byte, 600<<10)))
		f.ok(f.plain.Put(f.ctx, binaryLease(n), make([]byte, 600<<10)))
	}
	page := storetest.ResultOf(t, f.Process, f.Keys(lease(), nil))
	count := len(page.Entries)
	for page.Next != nil {
		page = storetest.ResultOf(t, f.Process, f.Keys(lease(), page.Next))
		count += len(page.Entries)
	}
	require.Equal(t, 6, count)
}

func TestKeyFormsWithTwoEntries(t *testing.T) {
	t.Parallel()
	f := startKeyForms(t)
	f.plant(1, paxoskv.Mutable())
	f.ok(f.plain.Set(f.ctx, binaryLease(1), 2))
	events, err := f.text.Watch(f.ctx, lease(1))
	require.NoError(t, err)
	next := func() paxoskv.Event { return expect.Receive(t, "an event", events) }
	require.Equal(t, []any{2, paxoskv.Current}, []any{next().Value, next().Kind})
	require.NoError(t, f.text.Delete(f.ctx, f.ok(f.text.Get(f.ctx, lease(1)))))
	require.Equal(t, []any{paxoskv.Erased, 1}, []any{next().Kind, next().Value})

	f.ok(f.plain.Set(f.ctx, binaryLease(1), 2))
	require.NoError(t, f.text.DeleteKey(f.ctx, lease(1)))
	require.Zero(t, f.count(t))
}

func TestKeyFormsAreWatchedOnceThereIsAQuorum(t *testing.T) {
	t.Parallel()
	c, ctx, ok := apptest.Cluster(t, 3), apptest.Context(t), succeeding(t)
	servers := paxoskv.Servers{Timeout: expect.Timeout}.Text()
	a := textActor{apptest.Spawn(t, c.Node(0)), servers, c.Store(1)}
	for n := range 3 {
		ok(a.plain.Set(ctx, lease(n), n))
	}
	c.Partition(0)
	expect.Eventually(t, "no quorum", func() bool { return !c.Store(0).Cluster().Quorum })
	storetest.ResultOf(t, a.Process, a.Watch(lease(0)))
	storetest.ResultOf(t, a.Process, a.Unwatch(lease(0)))
	storetest.ResultOf(t, a.Process, a.Watch(lease(1)))
	storetest.ResultOf(t, a.Process, a.WatchPrefix(lease(2)))
	c.Heal()
	var values []any
	for len(values) < 2 {
		if e := awaitText[paxoskv.MessageEvent](t, a); e.Kind == paxoskv.Chosen {
			values = append(values, e.Value)
		}
	}
	require.ElementsMatch(t, []any{1, 2}, values)
}

func TestKeyFormsAreCheckedOnceForRepeatedWatches(t *testing.T) {
	t.Parallel()
	c := apptest.Cluster(t, 3)
	a := textActor{apptest.Spawn(t, c.Node(0)), paxoskv.Servers{Timeout: expect.Timeout}.Text(), c.Store(0)}
	awaitChecks := func(want int) {
		expect.Eventually(t, "the checks", func() (bool, any) { return storetest.Intents(a.Process) == want, storetest.Intents(a.Process) })
	}
	c.Partition(0)
	expect.Eventually(t, "no quorum", func() bool { return !c.Store(0).Cluster().Quorum })
	for range 5 {
		storetest.ResultOf(t, a.Process, a.Watch(lease()))
	}
	awaitChecks(1)
	storetest.ResultOf(t, a.Process, a.Unwatch(lease()))
	awaitChecks(0)
}

// A write that created the list form again could succeed beside one that creates the binary form.
func TestKeyFormsWhileTheListFormIsErased(t *testing.T) {
	t.Parallel()
	f := startKeyForms(t)
	writes := []func(key any) error{
		func(key any) error { _, err := f.text.Set(f.ctx, key, 2); return err },
		func(key any) error { _, err := f.text.Put(f.ctx, key, 2, paxoskv.Mutable()); return err },
		func(key any) error {
			_, err := f.text.Update(f.ctx, key, func(paxoskv.Entry) (any, error) { return 2, nil })
			return err
		},
		func(key any) error { return f.text.Txn().Set(key, 2).Commit(f.ctx) },
		func(key any) error {
			return f.text.Transact(f.ctx, []any{key}, func(tx *paxoskv.Txn, _ []paxoskv.Entry) error { tx.Set(key, 2); return nil })
		},
		func(key any) error { return storetest.ErrorOf(f.Process, f.Set(key, 2)) },
		func(key any) error { return storetest.ErrorOf(f.Process, f.Commit(f.Txn().Set(key, 2))) },
	}
	for n := range 10 * len(writes) {
		f.plant(n, paxoskv.Mutable())
		var writers errgroup.Group
		var written atomic.Int32
		for range 8 {
			writers.Go(func() error {
				if err := writes[n%len(writes)](lease(n)); err != nil || written.Add(1) > 1 {
					return err
				}
				return f.plain.DeleteKey(f.ctx, lease(n))
			})
		}
		require.NoError(t, writers.Wait(), "write %d", n%len(writes))
		_, err := f.plain.Get(f.ctx, lease(n))
		require.ErrorIs(t, err, paxoskv.ErrNotFound, "write %d", n%len(writes))
	}
}
