package bucket

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// A node stores each entry that it has learned in one of two places: in its acceptor if that packs
// the entry or has its value on the disk, and otherwise in the bucket's read cache. Only this file
// and the listener know which. Other code calls Known, or one of the lookups that avoid the node's
// lock and return no mutable entry.

// Known returns the newest live entry of a key that this node has learned, or nil, and whether it
// is final (can never change). Any other entry may be outdated. It returns nil if the value is only
// on the disk, and once the store has stopped.
func (b *Bucket) Known(key paxos.Key) (e *paxos.Entry, final bool) {
	if k := b.known(key, true); !k.entry.IsStub() {
		return k.entry, k.isFinal
	}
	return nil, false
}

// KnownOrStub is Known for a caller that needs no value.
func (b *Bucket) KnownOrStub(key paxos.Key) *paxos.Entry { return b.known(key, true).entry }

// knowledge is what this node has of a key.
type knowledge struct {
	// entry is the result of KnownOrStub.
	entry   *paxos.Entry
	isFinal bool
	// stubWeight is set if entry is nil, and the acceptor has a value on the disk.
	stubWeight int
}

// known looks up a key, with or without the entry that the acceptor remembers.
func (b *Bucket) known(key paxos.Key, withRemembered bool) (k knowledge) {
	if b.store.Driver.Err() != nil {
		return k
	}
	k.entry, k.isFinal = b.cache.Get(key)
	if k.isFinal {
		return k
	}
	return b.knownBeyond(key, k.entry, withRemembered)
}

// knownBeyond is known for a key whose cached entry is nil or not final. The cache is searched
// first, so that an entry that moves to the acceptor is not missed.
func (b *Bucket) knownBeyond(key paxos.Key, cached *paxos.Entry, withRemembered bool) knowledge {
	k := knowledge{entry: cached}
	b.store.Driver.View(func(v machine.View) {
		k.isFinal = v.IsFinal(key)
		if k.isFinal {
			k.entry = b.cacheFinal(v, key)
		} else if withRemembered && !b.stopped.Load() {
			k.entry = later(k.entry, v.Remembered(key))
		}
		if k.entry == nil {
			k.stubWeight = v.StubWeight(key)
		}
	})
	return k
}

// cacheFinal returns the acceptor's final entry of a key, and caches it so that the next read does
// not need the node's lock. Under that lock, no eviction can precede the addition.
func (b *Bucket) cacheFinal(v machine.View, key paxos.Key) *paxos.Entry {
	x := paxos.Learned{Cluster: v.Config().Cluster, Key: key, Entry: v.Entry(key)}
	if v.Share(key) {
		b.cache.AddShared(x)
	} else {
		b.cache.Add(x)
	}
	return x.Entry
}

// limitLongEntries applies Limits.Cache to the read caches while the disk has their values. A spare
// has only its caches for reads without a quorum, so Limits.Learned alone applies there.
func (s *Store) limitLongEntries() {
	isOnDisk := false
	s.Driver.View(func(v machine.View) { isOnDisk = v.HasValuesOnDisk() })
	if s.longEntries.Set(isOnDisk, s.Driver.Limits().ReadCacheBytes()) {
		for _, b := range s.Buckets() {
			b.cache.EvictLong()
		}
	}
}

// later returns the entry with the higher rev. Each may be nil.
func later(x, y *paxos.Entry) *paxos.Entry {
	if x == nil || y != nil && x.Rev.Less(y.Rev) {
		return y
	}
	return x
}

// cachedFinal returns the final entry of a key, or nil. It does not take the node's lock, so it
// misses an entry that has not been read yet.
func (b *Bucket) cachedFinal(key paxos.Key) *paxos.Entry {
	if e, final := b.cache.Get(key); final && b.store.Driver.Err() == nil {
		return e
	}
	return nil
}

// cachedWeight returns the weight of a key's entry for admission control. It may return 0 for an
// entry of up to paxos.MaxPackedBytes, which the charge per request covers. It takes the node's
// lock only if the value may be on the disk.
func (b *Bucket) cachedWeight(key paxos.Key) (weight int) {
	if e, _ := b.cache.Get(key); e != nil || !b.store.longEntries.IsActive() {
		return e.Weight()
	}
	b.store.Driver.View(func(v machine.View) { weight = v.StubWeight(key) })
	return weight
}

// EntryWeight is cachedWeight for a key that is not encoded yet. It returns 0 for an invalid key.
func (b *Bucket) EntryWeight(k any) int {
	found, err := b.lookUp(k)
	if err != nil || found.entry != nil {
		return found.entry.Weight()
	}
	return b.cachedWeight(found.key)
}

// cacheLookup is the result of lookUp. It has the encoded key unless the entry is final.
type cacheLookup struct {
	entry   *paxos.Entry
	isFinal bool
	key     paxos.Key
}

// lookUp searches the read cache for a key that is not encoded yet. It allocates no key for a final
// entry. Once the store has stopped it returns the store's error.
func (b *Bucket) lookUp(k any) (cacheLookup, error) {
	if err := b.store.Driver.Err(); err != nil {
		return cacheLookup{}, err
	}
	buf := keyBuffers.Get().(*[]byte)
	defer keyBuffers.Put(buf)
	if err := b.writeKey(buf, k); err != nil {
		return cacheLookup{}, err
	}
	e, final := b.cache.GetBytes(*buf)
	if final {
		return cacheLookup{entry: e, isFinal: true}, nil
	}
	return cacheLookup{entry: e, key: paxos.Key(*buf)}, nil
}

// setCluster clears the cache and forgets the bucket's kind if the cluster ID has changed.
func (b *Bucket) setCluster(c paxos.ClusterID) {
	b.kindMu.Lock()
	changed := b.cache.SetCluster(c)
	if changed {
		b.resetKind()
	}
	b.kindMu.Unlock()
	if changed {
		b.store.Driver.NotifyChange()
	}
}

// Finals returns the final entry of each key, or nil where this node has none in memory. It does
// not add to the cache, so that a long listing does not evict frequently read keys.
func (b *Bucket) Finals(keys []paxos.Key) []*paxos.Entry {
	entries := make([]*paxos.Entry, len(keys))
	b.store.Driver.View(func(v machine.View) {
		for i, key := range keys {
			entries[i] = v.Final(key)
		}
	})
	for i, key := range keys {
		if entries[i] == nil {
			if e, final := b.cache.Get(key); final {
				entries[i] = e
			}
		}
	}
	return entries
}

// Replica returns the live entry that this node's acceptor has for a key, or nil. It may be
// outdated, or never be chosen, so it is only a guess of the rev for a swap. It may wait for the
// disk.
func (b *Bucket) Replica(ctx context.Context, k any) (e *paxos.Entry) {
	key, err := b.Key(k)
	if err != nil {
		return nil
	}
	b.store.Driver.View(func(v machine.View) { e = v.Entry(key) })
	if e.IsStub() {
		read, _ := b.run(ctx, paxos.Request{Kind: paxos.ReadLocal, Key: key, Rev: e.Rev}, driver.Retry) // without a guess, the caller reads the key
		e = read.Entry
	}
	if !e.Live() || e.IsIntent() {
		return nil
	}
	return e
}

// GetUncached reads the entry of a key and leaves it out of the cache, unless the key was cached
// before.
func (b *Bucket) GetUncached(ctx context.Context, key paxos.Key, withoutValue bool) (paxos.Result, error) {
	before, _ := b.cache.Get(key)
	r, err := b.Run(ctx, paxos.Request{Kind: paxos.Get, Key: key, WithoutValue: withoutValue}, driver.Retry)
	if before == nil {
		b.cache.Evict(key, r.Entry)
	}
	return r, err
}
