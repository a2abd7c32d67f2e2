package bucket_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/linear"
)

// unused is Declaration.Unused for a bucket that its test creates.
func unused(context.Context, *bucket.Bucket) (bool, error) { return true, nil }

// emptiable starts another, emptiable bucket on the nodes of others.
func emptiable(name string, others ...*bucket.Bucket) (bs []*bucket.Bucket) {
	for _, o := range others {
		o.Store().Declare(name, bucket.Declaration{Unused: unused})
		bs = append(bs, buckettest.Open(o.Store(), name))
	}
	return bs
}

func mustPut(t testing.TB, b *bucket.Bucket, key, value any) bucket.Answer {
	t.Helper()
	a, err := buckettest.Put(t.Context(), b, bucket.Query{Key: key, Value: value})
	require.NoError(t, err)
	return a
}

// After a member or a spare empties a bucket, its keys are absent on every node at once. Other
// buckets are unchanged.
func TestEmptyErasesOnlyItsBucketOnAllNodes(t *testing.T) {
	t.Parallel()
	_, others := buckettest.NewNet(t, 3, 4, nil)
	bs := emptiable("jobs", others...)
	mustPut(t, others[0], "k", "stays")
	require.NoError(t, bs[0].Empty(t.Context()), "it was never used")
	last := bucket.Answer{}
	for i, b := range bs {
		for k := range 5 {
			a := mustPut(t, bs[(i+k)%4], k, i)
			require.True(t, a.Created)
			_, _, keys, _ := bucket.TiedTo(a.Ties)
			require.Empty(t, keys, "what the bucket itself needs is not shown")
			require.True(t, last.Rev.Less(a.Rev) || k > 0)
			last = a
		}
		require.False(t, mustPut(t, b, 3, "late").Created)
		require.NoError(t, b.Empty(t.Context()))
		for _, o := range bs {
			_, err := get(o, i)
			require.ErrorIs(t, err, status.ErrNotFound)
		}
		require.NoError(t, b.Empty(t.Context()), "it is empty")
	}
	_, err := get(others[3], "k")
	require.NoError(t, err)
	require.ErrorIs(t, others[0].Empty(t.Context()), status.ErrRefused, "nobody said that it can be emptied")
}

// Only the first use decides the kind of a bucket that no node has declared emptiable.
func TestEmptyLeavesUndeclaredBucketUndecided(t *testing.T) {
	t.Parallel()
	_, others := buckettest.NewNet(t, 2, 2, nil)
	others[0].Store().Declare("jobs", bucket.Declaration{})
	plain := buckettest.Open(others[0].Store(), "jobs")
	require.ErrorIs(t, plain.Empty(t.Context()), status.ErrRefused)
	b := emptiable("jobs", others[1])[0]
	mustPut(t, b, "k", 1)
	require.False(t, mustPut(t, plain, "k", 2).Created)
	require.NoError(t, plain.Empty(t.Context()))
	_, err := get(b, "k")
	require.ErrorIs(t, err, status.ErrNotFound)
}

// acts is the history of the clients' operations on a bucket, with their start and end times.
type acts struct {
	order  atomic.Uint64
	mu     sync.Mutex
	of     map[int][]linear.Op
	revs   map[paxos.Value]paxos.Rev
	empty  []linear.Op
	failed error
}

type call string

func (c call) String() string { return string(c) }

func (a *acts) put(ctx context.Context, b *bucket.Bucket, key int) {
	value := fmt.Sprint(a.order.Add(1))
	x := linear.Op{Begin: a.order.Add(1)}
	r, err := buckettest.Put(ctx, b, bucket.Query{Key: key, Value: value})
	a.add(key, x, "put", paxos.Value(value), r, err)
}

func (a *acts) get(ctx context.Context, b *bucket.Bucket, key int) {
	k, _ := b.Key(key)
	x := linear.Op{Begin: a.order.Add(1)}
	r, err := bucket.Outcome(b.Run(ctx, paxos.Request{Kind: paxos.Get, Key: k}, driver.Retry))
	a.add(key, x, "get", "", r, err)
}

func (a *acts) add(key int, x linear.Op, what string, own paxos.Value, r bucket.Answer, err error) {
	x.End = a.order.Add(1)
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case err == nil:
		v, _ := term.Decode([]byte(r.Value))
		x.Value = paxos.Value(fmt.Sprint(v))
		x.Create = r.Created
		a.revs[x.Value] = r.Rev
	case errors.Is(err, status.ErrIndeterminate):
		x.Value, x.Create, x.End = own, true, linear.Open
	case !errors.Is(err, status.ErrNotFound):
		a.failed = err
		return
	}
	x.BeginAt, x.EndAt = int64(x.Begin), int64(min(x.End, linear.Never))
	x.Call = call(fmt.Sprintf("%s of %d on %s [%d, %d]: %q", what, key, r.Rev, x.Begin, x.End, x.Value))
	a.of[key] = append(a.of[key], x)
}

// check verifies the history. A value may be erased from the start of any Empty that returns after
// its put began. A value seen before an Empty starts must not be seen after it returns.
func (a *acts) check(t *testing.T) {
	t.Helper()
	require.NoError(t, a.failed)
	for _, acts := range a.of {
		seen := make(map[paxos.Value]uint64) // when it was put
		for _, x := range acts {
			if x.Create {
				seen[x.Value] = x.Begin
			}
		}
		var values []linear.Written
		for v, begin := range seen {
			if a.revs[v] == (paxos.Rev{}) {
				continue // its outcome is unknown, and no client saw the value
			}
			w := linear.Written{Value: v, Rev: a.revs[v], Erasable: linear.Never}
			for _, e := range a.empty {
				if e.End > begin {
					w.Erasable = min(w.Erasable, int64(max(e.Begin, begin)))
				}
			}
			values = append(values, w)
		}
		slices.SortFunc(values, func(x, y linear.Written) int { return x.Rev.Compare(y.Rev) })
		acts = slices.DeleteFunc(acts, func(x linear.Op) bool { return x.Value != "" && a.revs[x.Value] == (paxos.Rev{}) })
		slices.SortFunc(acts, func(x, y linear.Op) int { return cmp.Compare(x.Begin, y.Begin) })
		require.Empty(t, linear.Check(acts, values))
		for _, e := range a.empty {
			before := make(map[paxos.Value]linear.Op)
			for _, x := range acts {
				if x.End < e.Begin && x.Value != "" {
					before[x.Value] = x
				}
			}
			for _, x := range acts {
				if old, known := before[x.Value]; known && x.Begin > e.End {
					require.Failf(t, "an entry outlived the end of its bucket", "%s, although %s, and emptied [%d, %d]", x.Call, old.Call, e.Begin, e.End)
				}
			}
		}
	}
}

// Several nodes empty a bucket concurrently with puts and gets, while messages are lost. No value
// survives a later Empty, and none reappears.
func TestConcurrentEmptyIsLinearizable(t *testing.T) {
	t.Parallel()
	n, others := buckettest.NewNet(t, 3, 4, nil)
	bs := emptiable("jobs", others...)
	n.Loses.Store(true)
	a := acts{of: make(map[int][]linear.Op), revs: make(map[paxos.Value]paxos.Rev)}
	until, cancel := context.WithTimeout(t.Context(), expect.Timeout)
	defer cancel()
	var wait sync.WaitGroup
	began := time.Now()
	for i, b := range bs {
		for client := range 4 {
			random := rand.New(rand.NewPCG(uint64(i), uint64(client)))
			wait.Go(func() {
				for until.Err() == nil {
					if key := random.IntN(3); random.IntN(2) == 0 {
						a.put(t.Context(), b, key)
					} else {
						a.get(t.Context(), b, key)
					}
				}
			})
		}
		if i%2 == 0 {
			continue
		}
		wait.Go(func() {
			for until.Err() == nil {
				x := linear.Op{Begin: a.order.Add(1)}
				err := b.Empty(t.Context())
				x.End = a.order.Add(1)
				a.mu.Lock()
				a.empty = append(a.empty, x)
				a.failed = cmp.Or(a.failed, err)
				if len(a.empty) > 10 && len(a.revs) > 10 && time.Since(began) > 2*time.Second {
					cancel()
				}
				a.mu.Unlock()
				time.Sleep(time.Duration(rand.IntN(20)) * time.Millisecond)
			}
		})
	}
	wait.Wait()
	a.check(t)
	require.ErrorIs(t, until.Err(), context.Canceled, "%d times emptied, %d values seen", len(a.empty), len(a.revs))
}

// A node that was partitioned while its bucket was emptied finds no old key afterwards, and a put
// that it began during the partition gets the new generation.
func TestPartitionedNodeSeesBucketEmptied(t *testing.T) {
	t.Parallel()
	n, others := buckettest.NewNet(t, 3, 3, nil)
	bs := emptiable("jobs", others...)
	mustPut(t, bs[2], "k", 1)
	mustPut(t, bs[2], "other", 1)
	for _, b := range bs[:2] {
		n.Mute(b, bs[2], true)
	}
	late := make(chan bucket.Answer, 1)
	go func() {
		a, _ := buckettest.Put(t.Context(), bs[2], bucket.Query{Key: "k", Value: 2})
		late <- a
	}()
	short, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	require.Error(t, bs[2].Empty(short), "it cannot do so alone")
	require.NoError(t, bs[0].Empty(t.Context()))
	a := mustPut(t, bs[1], "k", 3)
	require.True(t, a.Created)
	for _, b := range bs[:2] {
		n.Mute(b, bs[2], false)
	}
	require.Equal(t, a.Rev, expect.Receive(t, "the end of the put", late).Rev)
	_, err := get(bs[2], "other")
	require.ErrorIs(t, err, status.ErrNotFound)
}
