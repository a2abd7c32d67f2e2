package bucket

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// CachedTerm is Cached for a key that is not encoded yet. It also returns the encoded key unless the entry is final, so
// that a cache hit allocates no key. Once the store has stopped it returns the store's error.
func (b *Bucket) CachedTerm(k any) (e *paxos.Entry, final bool, key paxos.Key, err error) {
	if err := b.store.Err(); err != nil {
		return nil, false, "", err
	}
	buf := keyBuffers.Get().(*[]byte)
	defer keyBuffers.Put(buf)
	if err := b.writeKey(buf, k); err != nil {
		return nil, false, "", err
	}
	if e, final = b.cache.GetBytes(*buf); !final {
		key = paxos.Key(*buf)
	}
	return e, final, key, nil
}

// Cached returns the newest live entry of a key in the read cache, and whether it is final (can never change). It
// returns nil once the store has stopped.
func (b *Bucket) Cached(key paxos.Key) (e *paxos.Entry, final bool) {
	if b.store.Err() != nil {
		return nil, false
	}
	return b.cache.Get(key)
}

// Known is like Cached, but also finds a final entry in the local acceptor.
func (b *Bucket) Known(key paxos.Key) (e *paxos.Entry, final bool) {
	if e, final = b.Cached(key); final || b.store.Err() != nil {
		return e, final
	}
	x := paxos.Learned{Key: key}
	b.store.View(func(v machine.View) { x.Entry, x.Cluster = v.Final(key), v.Config().Cluster })
	if x.Entry == nil {
		return e, false
	}
	b.cache.Add(x) // so that the next read does not need the node's lock
	return x.Entry, true
}

// setCluster clears the cache and forgets the bucket's kind if the cluster ID has changed.
func (b *Bucket) setCluster(c paxos.ClusterID) {
	if b.cache.SetCluster(c) && b.declaration.Load() != nil {
		b.kind.Store(undecided)
	}
}

// Finals returns the final entry of each key, or nil where this node knows none. It does not add to the cache, so that
// a long listing does not evict frequently read keys.
func (b *Bucket) Finals(keys []paxos.Key) []*paxos.Entry {
	entries := make([]*paxos.Entry, len(keys))
	b.store.View(func(v machine.View) {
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

// Replica returns the live entry that this node's acceptor has for a key, or nil. It may be outdated, or never be chosen,
// so it is only a guess of the rev for a swap.
func (b *Bucket) Replica(k any) (e *paxos.Entry) {
	_, _, key, err := b.CachedTerm(k)
	if err != nil {
		return nil
	}
	b.store.View(func(v machine.View) { e = v.Entry(key) })
	if !e.Live() || e.IsIntent() {
		return nil
	}
	return e
}

// GetUncached reads the entry of a key and leaves it out of the cache, unless the key was cached before.
func (b *Bucket) GetUncached(ctx context.Context, key paxos.Key) (paxos.Result, error) {
	before, _ := b.cache.Get(key)
	r, err := b.Run(ctx, paxos.Request{Kind: paxos.Get, Key: key}, driver.Retry)
	if before == nil {
		b.cache.Evict(key, r.Entry)
	}
	return r, err
}
