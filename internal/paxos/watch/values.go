package watch

import "github.com/paxoskv/paxoskv/internal/paxos"

// maxRecentBytes is the size at which values.recent becomes values.earlier.
const maxRecentBytes = 4 << 20

// values has the long values that the feeds of a node have seen last. The feeds themselves keep
// stubs, so their memory depends only on the number of watched keys.
type values struct {
	// stored looks up an entry in the memory of the local acceptor.
	stored func(paxos.Key, paxos.Rev) *paxos.Entry
	// evictsAll is Options.EvictValues.
	evictsAll bool

	recent, earlier map[paxos.Key]*paxos.Entry
	recentBytes     int
}

// keep caches the value of the newest entry of a key if it is long, and returns what the feed
// stores: the entry or its stub.
func (v *values) keep(key paxos.Key, e *paxos.Entry) *paxos.Entry {
	v.drop(key)
	inlineBytes := paxos.MaxInlineBytes
	if v.evictsAll {
		inlineBytes = 0
	}
	if !paxos.NeedsStub(key, e, inlineBytes) {
		return e
	}
	if v.recent == nil || v.recentBytes >= maxRecentBytes {
		v.earlier, v.recent, v.recentBytes = v.recent, make(map[paxos.Key]*paxos.Entry), 0
	}
	v.recent[key] = e
	v.recentBytes += len(key) + e.Weight()
	return e.Stub()
}

// drop removes the value of a key.
func (v *values) drop(key paxos.Key) {
	if e := v.recent[key]; e != nil {
		v.recentBytes -= len(key) + e.Weight()
		delete(v.recent, key)
	}
	delete(v.earlier, key)
}

func (v *values) clear() { v.recent, v.earlier, v.recentBytes = nil, nil, 0 }

// complete returns a feed's entry with its value if that is in memory, and otherwise the stub.
func (v *values) complete(key paxos.Key, e *paxos.Entry) *paxos.Entry {
	switch {
	case !e.IsStub() || v.evictsAll:
		return e
	case hasValueOf(v.recent[key], e):
		return v.recent[key]
	case hasValueOf(v.earlier[key], e):
		return v.earlier[key]
	}
	if stored := v.stored(key, e.Rev); hasValueOf(stored, e) {
		return e.WithValue(stored.Value) // after an intent, the stored entry has another predecessor
	}
	return e
}

// hasValueOf reports whether e, which may be nil, has the value that a stub lacks. An intent can
// have the stub's rev, because a get returns the value behind a read lock with the rev of the lock.
func hasValueOf(e, stub *paxos.Entry) bool {
	return e.Live() && e.Rev == stub.Rev && !e.IsStub() && !e.IsIntent()
}
