package store

import (
	"sync"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// learned is the newest chosen entry of each key that a bucket on this node knows. It
// answers reads of entries without ties, which never change, and reads that may be stale.
type learned struct {
	// limits are the node's limits; nil means the defaults.
	limits *atomic.Pointer[Limits]

	mu      sync.RWMutex
	entries map[paxos.Key]*paxos.Entry
	// bytes is about how much the entries take.
	bytes   int
	cluster paxos.ClusterID
}

// keep records an entry, and returns whether it is newer than what was known.
func (l *learned) keep(x paxos.Learned) bool {
	if old, _ := l.get(x.Key); old != nil && old.Rev == x.Entry.Rev {
		return false // as usual for a read: others need not wait for the lock
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if x.Cluster != l.cluster {
		return false // late news of a former cluster
	}
	old := l.entries[x.Key]
	if old != nil && !old.Rev.Less(x.Entry.Rev) {
		return false
	}
	if l.entries == nil {
		l.entries = make(map[paxos.Key]*paxos.Entry)
	}
	l.forget(x.Key, old)
	if x.Entry.Tombstone {
		// Only the order of revs needs the entry, and to go without it does no harm: an
		// older entry with ties is only used for stale reads.
		return true
	}
	l.entries[x.Key] = x.Entry
	l.bytes += learnedBytes(x.Key, x.Entry)
	if l.bytes > l.most() {
		l.shrink()
	}
	return true
}

// Recall is the entry of a key, if it was read before on this node. If it is not final, the
// encoded key is returned, too. A store that has ended remembers nothing, so that its callers
// learn of its end.
func (b *Bucket) Recall(k any) (e *paxos.Entry, final bool, key paxos.Key, err error) {
	if err := b.store.Err(); err != nil {
		return nil, false, "", err
	}
	buf := buffers.Get().(*[]byte)
	defer buffers.Put(buf)
	if err := b.writeKey(buf, k); err != nil {
		return nil, false, "", err
	}
	if e, final = b.learned.read(*buf); !final {
		key = paxos.Key(*buf)
	}
	return e, final, key, nil
}

// Remembered is the newest live entry that this node remembers for a key, and whether it is final.
func (b *Bucket) Remembered(key paxos.Key) (e *paxos.Entry, final bool) {
	if b.store.Err() != nil {
		return nil, false
	}
	return b.learned.get(key)
}

// Known is the same for all that the node knows.
func (b *Bucket) Known(key paxos.Key) (e *paxos.Entry, final bool) {
	if e, final = b.Remembered(key); final || b.store.Err() != nil {
		return e, final
	}
	x := paxos.Learned{Key: key}
	b.store.View(func(v machine.View) { x.Entry, x.Cluster = v.Final(key), v.Config().Cluster })
	if x.Entry == nil {
		return e, false
	}
	b.learned.keep(x) // so that the next read does not need the node's lock
	return x.Entry, true
}

// drop forgets a key for which the node's own acceptor holds a final entry: the next read
// finds it there.
func (l *learned) drop(x paxos.Learned) {
	if e, _ := l.get(x.Key); e == nil {
		return // as usual: a new key
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if old := l.entries[x.Key]; old != nil && x.Cluster == l.cluster && !x.Entry.Rev.Less(old.Rev) {
		l.forget(x.Key, old)
	}
}

// shrink forgets random entries, perhaps also the one just learned.
func (l *learned) shrink() {
	for k, e := range l.entries {
		if l.forget(k, e); l.bytes <= l.most() {
			return
		}
	}
}

// learnedBytes is about what an entry takes in memory; see BenchmarkMemory.
func learnedBytes(k paxos.Key, e *paxos.Entry) int { return 96 + len(k) + e.Weight() }

func (l *learned) forget(k paxos.Key, e *paxos.Entry) {
	if e != nil {
		delete(l.entries, k)
		l.bytes -= learnedBytes(k, e)
	}
}

func (l *learned) most() int {
	if l.limits == nil {
		return DefaultLimits.Learned
	}
	return l.limits.Load().Learned
}

// get returns the newest live entry known, and whether it is final: without ties, no
// query can find another.
func (l *learned) get(k paxos.Key) (e *paxos.Entry, final bool) {
	l.mu.RLock()
	e = l.entries[k]
	l.mu.RUnlock()
	return e, e != nil && len(e.Ties) == 0
}

// read is get without a string of the key.
func (l *learned) read(k []byte) (e *paxos.Entry, final bool) {
	l.mu.RLock()
	e = l.entries[paxos.Key(k)]
	l.mu.RUnlock()
	return e, e != nil && len(e.Ties) == 0
}

// enter forgets everything when the node changes to another cluster, which may not have
// kept everything that the former one chose. It returns whether that is so.
func (l *learned) enter(c paxos.ClusterID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cluster == c {
		return false
	}
	l.entries, l.bytes, l.cluster = nil, 0, c
	return true
}

// enter is the same for all that a bucket knows.
func (b *Bucket) enter(c paxos.ClusterID) {
	if b.learned.enter(c) && b.declaration.Load() != nil {
		b.kind.Store(undecided)
	}
}
