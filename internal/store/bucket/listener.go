package bucket

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/txn"
)

// listener implements the driver's Listener for the buckets of a store.
type listener struct{ store *Store }

// Learned adds chosen entries to the history and to the caches of their buckets.
func (x listener) Learned(entries []paxos.Learned) {
	var b *Bucket // the bucket of the previous key, and probably of the next
	for _, l := range entries {
		x.store.txns.Learned(l.Key, l.Entry.Rev)
		if l.Entry.IsIntent() { // stale reads, updates and the status page use the cache and the history
			continue
		}
		if b == nil || !strings.HasPrefix(string(l.Key), b.prefix) {
			b = x.store.BucketOf(l.Key)
		}
		if b != nil {
			b.learn(l)
		}
	}
}

// learn records an entry that is known to be chosen.
func (b *Bucket) learn(l paxos.Learned) {
	if b != b.store.own {
		b.store.recordChange(b, l)
	}
	// The next read finds these in the local acceptor. The history needs the ties of other entries.
	if l.Final || l.Remembered && !slices.ContainsFunc(l.Entry.Ties, canEnd) {
		b.cache.Invalidate(l)
		return
	}
	if b.cache.Add(l) && l.Entry.Tombstone && !l.Entry.IsVoid() && !l.Collected {
		b.store.Driver.Stats.Erased.Add(1)
	}
}

func canEnd(tie paxos.Tie) bool { return !tie.IsMutable() }

func (x listener) Unshared(ref paxos.ValueRef) {
	if b := x.store.BucketOf(ref.Key); b != nil {
		b.cache.Unshare(ref)
	}
}

func (x listener) Adopted() {
	x.store.propagateCluster()
	x.store.limitLongEntries()
}

// propagateCluster passes the ID of the current cluster to every bucket, and records a replacement.
func (s *Store) propagateCluster() {
	var cfg *paxos.Config
	s.Driver.View(func(v machine.View) { cfg = v.Config() })
	if cfg == nil || cfg.Epoch == 0 {
		return
	}
	s.recordReplacement(cfg)
	s.own.cache.SetCluster(cfg.Cluster)
	for _, b := range s.Buckets() {
		b.setCluster(cfg.Cluster)
	}
}

func (x listener) Recall(key paxos.Key) *paxos.Entry {
	if b := x.store.BucketOf(key); b != nil {
		if e, final := b.cache.Get(key); final {
			return e
		}
	}
	return nil
}

func (x listener) Read(key paxos.Key) (wait func() (paxos.Result, error)) {
	b := x.store.BucketOf(key)
	if b == nil || b.isGone() { // a coordinator watches the keys of its lock queues, whichever buckets it runs
		b = x.store.own
	}
	ctx := txn.AwaitingReadLocks(context.Background())
	op := b.begin(ctx, &paxos.Request{Kind: paxos.Get, Key: key}, driver.Retry)
	return func() (paxos.Result, error) {
		result, err := b.awaitGet(ctx, op, key, driver.Retry)
		if lost := lostEntry(key, err); lost != nil {
			return b.confirmLost(ctx, key, lost)
		}
		return result, err
	}
}

// confirmLost reads a key whose entry a get has found lost, to find out whether that is chosen.
func (b *Bucket) confirmLost(ctx context.Context, key paxos.Key, lost *paxos.Entry) (paxos.Result, error) {
	result, err := b.Run(ctx, paxos.Request{Kind: paxos.Get, Key: key, WithoutValue: true}, driver.Retry)
	switch unconfirmed := lostEntry(key, err); {
	case unconfirmed != nil:
		return paxos.Result{Kind: paxos.Damaged, Entry: unconfirmed}, nil
	case result.Entry.IsStub() && result.Entry.Rev == lost.Rev:
		result.Entry = result.Entry.AsLost()
	case result.Entry.IsLost(): // another member may have this value
		result.Entry = result.Entry.Stub()
	}
	return result, err
}

func (listener) IsGeneration(tie paxos.Tie) bool { return IsGeneration(tie) }

func (listener) DescribeKey(key paxos.Key) string {
	switch name := BucketNameOf(key); name {
	case DefaultBucket:
		return describeKey(key)
	case "":
		return describeKey(key) + " of the store itself"
	default:
		return fmt.Sprintf("%s in the bucket %q", describeKey(key), name)
	}
}
