package readcache

import (
	"sync"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Budget limits the long entries of all caches of a node that has their values on its disk. It
// evicts them in the order in which they were added. The zero value is inactive and limits nothing.
type Budget struct {
	isActive atomic.Bool

	mu sync.Mutex
	// charges may include entries that were removed since. bytes is their total size.
	charges         containers.Queue[charge]
	bytes, maxBytes int
}

// charge does not refer to its entry, which would keep the value in memory.
type charge struct {
	cache *Cache
	ref   paxos.ValueRef
	bytes int
}

// Set activates or deactivates the budget, and reports whether it has become active. The caller
// must then call EvictLong on each cache.
func (b *Budget) Set(isActive bool, maxBytes int) (isActivated bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.maxBytes = maxBytes
	return !b.isActive.Swap(isActive) && isActive
}

// IsActive reports whether b, which may be nil, limits the caches.
func (b *Budget) IsActive() bool { return b != nil && b.isActive.Load() }

// add charges an entry that c has just cached. The caller must not hold the lock of a cache.
func (b *Budget) add(c *Cache, key paxos.Key, e *paxos.Entry) {
	x := charge{c, paxos.ValueRef{Key: key, Rev: e.Rev}, entryBytes(key, e)}
	b.mu.Lock()
	defer b.mu.Unlock()
	if x.bytes > b.maxBytes {
		x.evict()
		return
	}
	b.charges.Push(x)
	b.bytes += x.bytes
	for b.bytes > b.maxBytes {
		oldest := b.charges.Pop()
		b.bytes -= oldest.bytes
		oldest.evict()
	}
}

func (x *charge) evict() {
	if e, _ := x.cache.Get(x.ref.Key); e != nil && e.Rev == x.ref.Rev {
		x.cache.Evict(x.ref.Key, e)
	}
}

func isLong(key paxos.Key, e *paxos.Entry) bool { return paxos.NeedsStub(key, e, paxos.MaxInlineBytes) }

// AddShared is Add for an entry that another cache keeps in memory. The Budget does not count it
// until Unshare.
func (c *Cache) AddShared(x paxos.Learned) { c.replace(x) }

// Unshare charges an entry of AddShared to the Budget, if it is still cached.
func (c *Cache) Unshare(ref paxos.ValueRef) {
	if e, _ := c.Get(ref.Key); e != nil && e.Rev == ref.Rev && c.Long.IsActive() {
		c.Long.add(c, ref.Key, e)
	}
}

// EvictLong removes the entries to which a Budget applies.
func (c *Cache) EvictLong() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, e := range c.entries {
		if isLong(key, e) {
			c.remove(key, e)
		}
	}
}
