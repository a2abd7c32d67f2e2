package acceptor

import (
	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// valueCache has the whole entries of some stubs, at most one per key. An entry is pinned until its
// write is durable, and is then evicted in approximate LRU order.
type valueCache struct {
	items containers.Map[paxos.Key, *cachedEntry]
	// pinned is in the order of the writes, and evictable in that of eviction.
	pinned, evictable cachedList
	// maxBytes limits evictable. The backlog of the disk limits pinned.
	maxBytes int
	// admitted is the total size of the entries that have ever become evictable.
	admitted int64
	// last is the latest hit or nil, because a step looks up its key several times.
	last *cachedEntry
	// unshared has the shared entries that have left the cache: see Acceptor.Share.
	unshared []paxos.ValueRef
}

// promotionDivisor is the ratio of the cache to the admissions after which a hit moves its entry
// again. Moving it with every hit would cost several misses of the CPU's cache.
const promotionDivisor = 8

type cachedEntry struct {
	key   paxos.Key
	entry *paxos.Entry
	// pinnedFor is the number of the write that is not durable yet, or 0.
	pinnedFor uint64
	isShared  bool
	// queuedAt is valueCache.admitted when the entry last became the newest.
	queuedAt     int64
	older, newer *cachedEntry
}

// cachedOverhead approximates the memory of a cachedEntry, its entry and its map item, in bytes.
const cachedOverhead = 320

func (x *cachedEntry) bytes() int { return cachedOverhead + len(x.key) + x.entry.Weight() }

// bytes returns the size of all entries.
func (c *valueCache) bytes() int { return c.pinned.bytes + c.evictable.bytes }

// find returns the item of a key, or nil.
func (c *valueCache) find(key paxos.Key) *cachedEntry {
	if c.last == nil || c.last.key != key {
		c.last = c.items.Items[key]
	}
	return c.last
}

// get returns the entry of a key and marks it as used, or returns nil.
func (c *valueCache) get(key paxos.Key) *paxos.Entry {
	x := c.find(key)
	if x == nil {
		return nil
	}
	if x.pinnedFor == 0 && c.admitted-x.queuedAt > int64(c.maxBytes/promotionDivisor) {
		x.queuedAt = c.admitted
		c.evictable.remove(x)
		c.evictable.push(x)
	}
	return x.entry
}

// getRev is get for an entry with a rev.
func (c *valueCache) getRev(key paxos.Key, rev paxos.Rev) *paxos.Entry {
	if e := c.get(key); e != nil && e.Rev == rev {
		return e
	}
	return nil
}

// pin stores the entry of the write with the given number.
func (c *valueCache) pin(key paxos.Key, e *paxos.Entry, write uint64) {
	x := &cachedEntry{key: key, entry: e, pinnedFor: write}
	c.remove(key)
	c.items.Set(key, x)
	c.pinned.push(x)
}

// unpin makes the entries of the writes up to the given number evictable.
func (c *valueCache) unpin(durable uint64) {
	for x := c.pinned.oldest; x != nil && x.pinnedFor <= durable; x = c.pinned.oldest {
		c.pinned.remove(x)
		x.pinnedFor = 0
		c.admit(x)
	}
}

// add stores an evictable entry, unless the cache has it.
func (c *valueCache) add(key paxos.Key, e *paxos.Entry) {
	if c.getRev(key, e.Rev) != nil {
		return
	}
	x := &cachedEntry{key: key, entry: e}
	c.remove(key)
	c.items.Set(key, x)
	c.admit(x)
}

// admit makes room for an item, and makes it evictable. One that exceeds the whole cache evicts
// only itself.
func (c *valueCache) admit(x *cachedEntry) {
	if x.bytes() > c.maxBytes {
		c.deleteItem(x)
		return
	}
	c.admitted += int64(x.bytes())
	x.queuedAt = c.admitted
	c.evictable.push(x)
	for c.evictable.bytes > c.maxBytes {
		c.remove(c.evictable.oldest.key)
	}
}

// remove removes the entry of a key and returns it, or nil.
func (c *valueCache) remove(key paxos.Key) *paxos.Entry {
	x := c.find(key)
	if x == nil {
		return nil
	}
	c.deleteItem(x)
	if x.pinnedFor != 0 {
		c.pinned.remove(x)
	} else {
		c.evictable.remove(x)
	}
	return x.entry
}

// deleteItem removes an item from the map.
func (c *valueCache) deleteItem(x *cachedEntry) {
	c.items.Delete(x.key)
	c.last = nil
	if x.isShared {
		c.unshared = append(c.unshared, paxos.ValueRef{Key: x.key, Rev: x.entry.Rev})
	}
}

// clear removes all entries.
func (c *valueCache) clear() {
	for _, list := range []*cachedList{&c.pinned, &c.evictable} {
		for list.oldest != nil {
			c.remove(list.oldest.key)
		}
	}
}

// cachedList is an intrusive doubly linked list, with the total size of its items.
type cachedList struct {
	oldest, newest *cachedEntry
	bytes          int
}

func (l *cachedList) push(x *cachedEntry) {
	x.older, x.newer = l.newest, nil
	if l.newest == nil {
		l.oldest = x
	} else {
		l.newest.newer = x
	}
	l.newest = x
	l.bytes += x.bytes()
}

func (l *cachedList) remove(x *cachedEntry) {
	if x.older == nil {
		l.oldest = x.newer
	} else {
		x.older.newer = x.newer
	}
	if x.newer == nil {
		l.newest = x.older
	} else {
		x.newer.older = x.older
	}
	l.bytes -= x.bytes()
}
