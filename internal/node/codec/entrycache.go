package codec

import (
	"slices"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// entryCache caches the entries of recently decoded votes, indexed by ballot. Repeated gets of a
// tied key return the same entry, which then needs no allocation. Entries are immutable, so all
// decoders share the cache.
var entryCache [256]atomic.Pointer[paxos.Entry]

// maxCachedWeight is the maximum weight of a cached entry, which limits the cache to 256 KiB.
const maxCachedWeight = 1 << 10

// cachedEntry decodes the optional entry of a vote at ballot b, and returns the cached copy if that
// is equal.
func (c *coder) cachedEntry(b *paxos.Ballot) *paxos.Entry {
	is := false
	c.bool(&is)
	if !is {
		return nil
	}
	at := &entryCache[b.Counter%uint64(len(entryCache))]
	last := at.Load()
	if last == nil {
		last = &paxos.Entry{}
	}
	// Decode over a copy of the cached entry: text does not allocate a string that is unchanged.
	e, ties := &c.draft, append(c.ties[:0], last.Ties...)
	*e = *last
	e.Ties, e.After, e.Lineage, e.StubBytes = ties, paxos.Ballot{}, nil, 0
	c.entryOrStub(e)
	if !equalEntries(e, last) {
		last = new(paxos.Entry)
		*last = *e
		last.Ties = slices.Clone(e.Ties)
		if len(last.Ties) > 0 && last.Weight() <= maxCachedWeight && c.err == nil {
			at.Store(last)
		}
	}
	if cap(e.Ties) > cap(ties) && cap(e.Ties) <= maxLinearIDs {
		ties = e.Ties
	}
	clear(ties[:cap(ties)])
	c.draft, c.ties = paxos.Entry{}, ties
	return last
}

func equalEntries(a, b *paxos.Entry) bool {
	return a.Rev == b.Rev && a.Prev == b.Prev && a.After == b.After && a.Tombstone == b.Tombstone &&
		a.Value == b.Value && a.StubBytes == b.StubBytes && a.Lost == b.Lost && slices.Equal(a.Ties, b.Ties) && a.Lineage.Equal(b.Lineage)
}
