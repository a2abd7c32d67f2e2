package bucket

import (
	"hash/maphash"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// finalFilter is a Bloom filter, with one hash, of the keys whose final entry the local acceptor
// stores. Reads of other keys then need not wait for the node's lock. It has 128 KiB, and a false
// positive rate of 9 % with 100,000 keys. The zero value is empty, and safe for concurrent use.
type finalFilter [1 << 14]atomic.Uint64

var finalFilterSeed = maphash.MakeSeed()

func (f *finalFilter) bit(key paxos.Key) (word *atomic.Uint64, mask uint64) {
	h := maphash.String(finalFilterSeed, string(key))
	return &f[h/64%uint64(len(f))], 1 << (h % 64)
}

func (f *finalFilter) add(key paxos.Key) {
	word, mask := f.bit(key)
	word.Or(mask)
}

func (f *finalFilter) mayHave(key paxos.Key) bool {
	word, mask := f.bit(key)
	return word.Load()&mask != 0
}
