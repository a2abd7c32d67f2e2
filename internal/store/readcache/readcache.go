// Package readcache caches the chosen entries that a node has learned, up to a size limit.
package readcache

import (
	"sync"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Cache has the newest known live entry of each key of one bucket. It serves stale reads, and all
// reads of final entries: those without ties, which never change. It is safe for concurrent use.
type Cache struct {
	// MaxBytes returns the current size limit. It must be set before the first Add.
	MaxBytes func() int
	// Long, if set, also limits the long entries.
	Long *Budget

	mu      sync.RWMutex
	entries map[paxos.Key]*paxos.Entry
	// bytes is the approximate memory size of the entries.
	bytes   int
	cluster paxos.ClusterID
}

// Add records a chosen entry, and reports whether it is newer than the cached one. A stub only
// removes an older entry.
func (c *Cache) Add(x paxos.Learned) bool {
	isNewer := c.replace(x)
	if isNewer && isLong(x.Key, x.Entry) && c.Long.IsActive() {
		c.Long.add(c, x.Key, x.Entry)
	}
	return isNewer
}

func (c *Cache) replace(x paxos.Learned) bool {
	if old, _ := c.Get(x.Key); old != nil && old.Rev == x.Entry.Rev || old == nil && x.Collected {
		return false // the common cases for a read and a collection, which thus take no write lock
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if x.Cluster != c.cluster {
		return false // a late notification from a former cluster
	}
	old := c.entries[x.Key]
	if old != nil && !old.Rev.Less(x.Entry.Rev) {
		return false
	}
	if c.entries == nil {
		c.entries = make(map[paxos.Key]*paxos.Entry)
	}
	c.remove(x.Key, old)
	if x.Entry.Tombstone || x.Entry.IsStub() {
		// A tombstone is not cached. It could only keep a late, older entry out, and that entry has
		// ties, so it serves only stale reads.
		return true
	}
	c.entries[x.Key] = x.Entry
	c.bytes += entryBytes(x.Key, x.Entry)
	if c.bytes > c.MaxBytes() {
		c.shrink()
	}
	return true
}

// Get returns the cached entry of a key, or nil, and reports whether it is final.
func (c *Cache) Get(k paxos.Key) (e *paxos.Entry, final bool) {
	c.mu.RLock()
	e = c.entries[k]
	c.mu.RUnlock()
	return e, e != nil && len(e.Ties) == 0
}

// GetBytes is Get for a key in a byte slice. It does not allocate.
func (c *Cache) GetBytes(k []byte) (e *paxos.Entry, final bool) {
	c.mu.RLock()
	e = c.entries[paxos.Key(k)]
	c.mu.RUnlock()
	return e, e != nil && len(e.Ties) == 0
}

// Invalidate removes the cached entry of x.Key, unless it is newer than x.Entry.
func (c *Cache) Invalidate(x paxos.Learned) {
	if e, _ := c.Get(x.Key); e == nil {
		return // the common case: a new key
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.entries[x.Key]; old != nil && x.Cluster == c.cluster && !x.Entry.Rev.Less(old.Rev) {
		c.remove(x.Key, old)
	}
}

// Evict removes the cached entry of a key if it is e.
func (c *Cache) Evict(key paxos.Key, e *paxos.Entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e != nil && c.entries[key] == e {
		c.remove(key, e)
	}
}

// SetCluster sets the cluster whose entries are cached, and reports whether it has changed. A
// change clears the cache, because the new cluster may not have kept everything that the former one
// chose.
func (c *Cache) SetCluster(id paxos.ClusterID) (changed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cluster == id {
		return false
	}
	c.entries, c.bytes, c.cluster = nil, 0, id
	return true
}

// shrink evicts random entries until the cache is within its limit. It may evict the entry that was
// just added.
func (c *Cache) shrink() {
	for k, e := range c.entries {
		c.remove(k, e)
		if c.bytes <= c.MaxBytes() {
			return
		}
	}
}

func (c *Cache) remove(k paxos.Key, e *paxos.Entry) {
	if e != nil {
		delete(c.entries, k)
		c.bytes -= entryBytes(k, e)
	}
}

// entryBytes returns the approximate memory size of a cached entry; see BenchmarkMemory in package
// bucket.
func entryBytes(k paxos.Key, e *paxos.Entry) int { return 96 + len(k) + e.Weight() }
