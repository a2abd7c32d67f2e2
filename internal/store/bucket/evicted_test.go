package bucket_test

import (
	"bytes"
	"errors"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/node/disk/disktest"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// evictingNet has persistent stores without a value cache.
type evictingNet struct {
	buckettest.Net
	t       *testing.T
	limits  driver.Limits
	buckets []*bucket.Bucket
	// open opens the storage of a node.
	open func(name string) disk.Store
	// onRead has a function for some nodes, which runs before each read of values and may fail it.
	onRead sync.Map
	// onAppend has a function for some nodes, which gets each write when it is durable.
	onAppend sync.Map
}

type hookedStorage struct {
	disk.Store
	net *evictingNet
}

func (s hookedStorage) ReadValues(refs []paxos.ValueRef) ([]paxos.Value, error) {
	if hook, ok := s.net.onRead.Load(s.Self().Name); ok {
		if err := hook.(func() error)(); err != nil {
			return nil, err
		}
	}
	return s.Store.ReadValues(refs)
}

func (s hookedStorage) Append(ws []paxos.Write) error {
	err := s.Store.Append(ws)
	if hook, ok := s.net.onAppend.Load(s.Self().Name); ok {
		for _, w := range ws {
			hook.(func(paxos.Write))(w)
		}
	}
	return err
}

func (s hookedStorage) OnReplace(f func([]disk.Replaced)) {
	if replacer, ok := s.Store.(disk.Replacer); ok {
		replacer.OnReplace(f)
	}
}

func newEvictingNet(t *testing.T, limits driver.Limits) *evictingNet {
	disks := make(map[string]*disktest.Memory)
	return newEvictingNetOn(t, limits, func(name string) disk.Store {
		if disks[name] == nil {
			disks[name] = new(disktest.Memory)
		}
		return disks[name].Open(name, 1)
	})
}

func newEvictingNetOn(t *testing.T, limits driver.Limits, open func(name string) disk.Store) *evictingNet {
	limits.Cache = max(limits.Cache, 1)
	n := &evictingNet{t: t, limits: limits, open: open}
	n.Net.Net, _ = drivertest.NewCluster(t, 3, 3, n.start)
	return n
}

func (n *evictingNet) start(p *drivertest.Life[buckettest.Peer]) buckettest.Peer {
	s := bucket.Of(&p.Node, p)
	o := driver.Options{Size: 3, Limits: n.limits, Storage: hookedStorage{n.open(p.NodeName()), n}}
	require.NoError(n.t, s.Driver.Attach(p, o, nil))
	n.t.Cleanup(func() { s.Driver.Shutdown(status.ErrClosed) })
	n.buckets = append(n.buckets, buckettest.Open(s, "B"))
	return buckettest.PeerOf(s)
}

// put stores a value of 100,000 bytes, and waits until all members have evicted it.
func (n *evictingNet) put(key string, ties ...paxos.Tie) bucket.Answer {
	a, err := buckettest.Put(n.t.Context(), n.buckets[0], bucket.Query{Key: key, Value: bytes.Repeat([]byte(key[:1]), 100_000), Ties: ties})
	require.NoError(n.t, err)
	for _, b := range n.buckets {
		n.learn(b, key)
	}
	return a
}

// learn reads a key until a node has learned its entry and, if it has the value on its disk, has
// evicted it.
func (n *evictingNet) learn(b *bucket.Bucket, key string) {
	expect.Eventually(n.t, "a learned entry", func() (isLearned bool) {
		_, err := bucket.Read(n.t.Context(), b, bucket.Query{Key: key})
		require.NoError(n.t, err)
		e := b.KnownOrStub(mustKey(n.t, b, key))
		b.Store().Driver.View(func(v machine.View) { isLearned = e != nil && e.IsStub() == v.HasValuesOnDisk() })
		return isLearned
	})
}

// isolate partitions a node from all others.
func (n *evictingNet) isolate(b *bucket.Bucket) {
	for _, other := range n.buckets {
		n.Cut(b, other, true)
	}
	expect.Eventually(n.t, "no quorum", func() bool { return !b.Store().Driver.Serves() })
}

func TestEvictedValuesAreServedWithoutQuorum(t *testing.T) {
	t.Parallel()
	for _, node := range []string{"member", "restarted member", "spare"} {
		t.Run(node, func(t *testing.T) {
			t.Parallel()
			n := newEvictingNet(t, driver.Limits{})
			stored := map[string]bucket.Answer{"permanent": n.put("permanent"), "mutable": n.put("mutable", paxos.Mutable),
				"tied": n.put("tied", buckettest.Until(time.Now().Add(time.Hour))...)}
			b := n.buckets[1]
			if node != "member" {
				name := drivertest.NodeName(t)
				if node == "restarted member" {
					name = b.Store().Driver.Name()
					n.Kill(n.Life(name))
				}
				n.Start(name, n.start)
				n.Settled(3)
				b = n.buckets[3]
				for key := range stored {
					n.learn(b, key)
				}
			}
			n.isolate(b)

			before := b.Store().Driver.Stats.ValueReads.Load()
			for key, want := range stored {
				isStale := key != "permanent"
				got, err := bucket.Read(t.Context(), b, bucket.Query{Key: key, Stale: isStale, Policy: driver.Return})
				require.NoError(t, err, key)
				require.True(t, got.Value == want.Value && got.Stale == isStale, key)
			}
			again, err := bucket.Propose(t.Context(), b, bucket.Query{Key: "permanent", Value: 2, Policy: driver.Return})
			require.NoError(t, err)
			require.True(t, again.Value == stored["permanent"].Value)
			require.Equal(t, node != "spare", b.Store().Driver.Stats.ValueReads.Load() >= before+4, "a member has no value in memory")
			_, err = bucket.Read(t.Context(), b, bucket.Query{Key: "mutable", Policy: driver.Return})
			require.ErrorIs(t, err, status.ErrNoQuorum)
		})
	}
}

func TestStaleReadNeedsNoQuorumAfterUndecidedWrite(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := newEvictingNetOn(t, driver.Limits{}, func(name string) disk.Store {
		s, err := disk.Open(filepath.Join(dir, name), name, 1)
		require.NoError(t, err)
		return s
	})
	writer, reader, want := n.buckets[0], n.buckets[1], n.put("k", paxos.Mutable)
	voted := make(chan struct{})
	loseReply := sync.OnceFunc(func() {
		n.Mute(reader, writer, true)
		close(voted)
	})
	n.onAppend.Store(reader.Store().Driver.Name(), func(w paxos.Write) {
		if e := w.Record.Held.Entry; e != nil && e.Rev != want.Rev {
			loseReply()
		}
	})
	n.Mute(reader, n.buckets[2], true)
	n.Mute(writer, n.buckets[2], true)
	release := paxos.Request{Kind: paxos.Release, Key: mustKey(t, writer, "k"), Rev: want.Rev}
	go func() { _, _ = writer.Run(t.Context(), release, driver.Retry) }() // it never gets a quorum
	expect.Receive(t, "the vote", voted)
	n.isolate(reader)

	got, err := bucket.Read(t.Context(), reader, bucket.Query{Key: "k", Stale: true, Policy: driver.Return})
	require.NoError(t, err)
	require.True(t, got.Value == want.Value && got.Stale)
}

func TestReadCacheSharesPermanentValuesUntilTheirEviction(t *testing.T) {
	t.Parallel()
	const length, fitting = 100_000, 6 // the acceptor has room for seven, and the read cache for two
	b := newEvictingNet(t, driver.Limits{Cache: 10 * length}).buckets[0]
	var keys []paxos.Key
	cached := func() (count int) {
		for _, key := range keys {
			if b.HasCachedFinal(key) {
				count++
			}
		}
		return count
	}
	for i := range 5 * fitting {
		_, err := buckettest.Put(t.Context(), b, bucket.Query{Key: i, Value: make([]byte, length)})
		require.NoError(t, err)
		keys = append(keys, mustKey(t, b, i))
		expect.Eventually(t, "the newest values in the read cache", func() bool {
			for key := max(len(keys)-fitting, 0); key <= i; key++ {
				_, err := bucket.Read(t.Context(), b, bucket.Query{Key: key})
				require.NoError(t, err)
			}
			return cached() >= min(len(keys), fitting)
		})
	}
	expect.Eventually(t, "a read cache within the limit", func() bool { return cached() < 10 })
}

func TestReadOfEvictedValueIsChargedItsSize(t *testing.T) {
	t.Parallel()
	n := newEvictingNet(t, driver.Limits{Key: 100, Value: 110_000, UnderWay: 150_000})
	b, want := n.buckets[1], n.put("k", paxos.Mutable)
	require.Equal(t, want.Weight(), b.EntryWeight("k"))
	first := bucket.BeginRead(t.Context(), b, bucket.Query{Key: "k"})
	_, err := bucket.Read(t.Context(), b, bucket.Query{Key: "k"})
	require.ErrorIs(t, err, status.ErrBusy)
	_, err = first.Wait(t.Context())
	require.NoError(t, err)
}

func TestKnownValuesAreReadFromTheDiskInAnOverload(t *testing.T) {
	t.Parallel()
	n := newEvictingNet(t, driver.Limits{Key: 100, Value: 110_000, UnderWay: 150_000})
	b, permanent, mutable := n.buckets[1], n.put("permanent"), n.put("mutable", paxos.Mutable)
	_, overload, err := b.Store().Driver.Reserve(t.Context(), 145_000)
	require.NoError(t, err)
	defer overload.End()
	for want, q := range map[paxos.Value]bucket.Query{permanent.Value: {Key: "permanent"}, mutable.Value: {Key: "mutable", Stale: true}} {
		a, err := bucket.Read(t.Context(), b, q)
		require.NoError(t, err)
		require.True(t, a.Value == want)
	}
	a, err := bucket.Propose(t.Context(), b, bucket.Query{Key: "permanent", Value: 1})
	require.NoError(t, err)
	require.True(t, a.Value == permanent.Value && !a.Created)
	require.Zero(t, b.Store().Driver.Stats.Busy.Load())
	require.Zero(t, b.Store().Driver.Stats.PutsKnown.Load(), "the put was not answered from memory")

	var queued []*bucket.PendingRead
	for len(queued) == 0 || !queued[len(queued)-1].Done() {
		queued = append(queued, bucket.BeginRead(t.Context(), b, bucket.Query{Key: "permanent"}))
	}
	_, err = queued[len(queued)-1].Wait(t.Context())
	require.ErrorIs(t, err, status.ErrBusy, "the queue is bounded")
	for _, read := range queued[:len(queued)-1] {
		_, err := read.Wait(t.Context())
		require.NoError(t, err)
	}
}

func TestReplicaReadsEvictedValue(t *testing.T) {
	t.Parallel()
	n := newEvictingNet(t, driver.Limits{})
	want := n.put("k", paxos.Mutable)
	n.isolate(n.buckets[1])
	require.True(t, n.buckets[1].Replica(t.Context(), "k").Value == want.Value)
}

func TestStaleReadOfReplacedValueReadsTheCurrentOne(t *testing.T) {
	t.Parallel()
	n := newEvictingNet(t, driver.Limits{})
	old, replaced := n.put("k", paxos.Mutable), make(chan struct{})
	n.onRead.Store(n.buckets[1].Store().Driver.Name(), func() error { <-replaced; return nil })
	read := bucket.BeginRead(t.Context(), n.buckets[1], bucket.Query{Key: "k", Stale: true})
	_, err := n.buckets[1].Run(t.Context(), paxos.Request{Kind: paxos.Release, Key: mustKey(t, n.buckets[1], "k"), Rev: old.Rev}, driver.Retry)
	require.NoError(t, err)
	expect.Eventually(t, "a durable tombstone", func() (isDurable bool) {
		n.buckets[1].Store().Driver.View(func(v machine.View) { isDurable = v.Backlog() == 0 })
		return isDurable
	})
	close(replaced)
	_, err = read.Wait(t.Context())
	require.ErrorIs(t, err, status.ErrNotFound)
}

func TestDamagedValueStopsTheStore(t *testing.T) {
	t.Parallel()
	n := newEvictingNet(t, driver.Limits{})
	want := n.put("k", paxos.Mutable)
	n.onRead.Store(n.buckets[1].Store().Driver.Name(), func() error { return disk.ErrDamaged })
	got, err := bucket.Read(t.Context(), n.buckets[1], bucket.Query{Key: "k"})
	require.True(t, errors.Is(err, status.ErrClosed) || got.Value == want.Value, "the other members may serve it first")
	expect.Eventually(t, "the stop", n.buckets[1].Store().Driver.IsStopped)
	require.ErrorIs(t, n.buckets[1].Store().Driver.Err(), disk.ErrDamaged)

	got, err = bucket.Read(t.Context(), n.buckets[0], bucket.Query{Key: "k"})
	require.NoError(t, err)
	require.True(t, got.Value == want.Value)
}

func mustKey(t *testing.T, b *bucket.Bucket, k any) paxos.Key {
	key, err := b.Key(k)
	require.NoError(t, err)
	return key
}
