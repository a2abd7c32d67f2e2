package seglog

import (
	"math/rand/v2"
	"slices"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
)

// hasCollision reports whether two items of an index have one hash.
func hasCollision(x *index) bool {
	return slices.ContainsFunc(slices.Concat(x.buckets...), func(r indexed) bool { return len(x.appendAll(nil, r.hash)) > 1 })
}

// memory returns the bytes that an index has allocated.
func (x *index) memory() (bytes int) {
	for _, b := range x.buckets {
		bytes += cap(b) * int(unsafe.Sizeof(indexed{}))
	}
	return bytes + cap(x.buckets)*int(unsafe.Sizeof(x.buckets))
}

func TestIndexKeepsOrderAndStaysSmallWhileItGrowsAndShrinks(t *testing.T) {
	const items, hashes = 100_000, 60_000
	var x index
	var all []indexed
	random, model := rand.New(rand.NewPCG(1, 1)), make(map[uint32][]location)
	requireModel := func() {
		for hash, want := range model {
			if got := x.appendAll(nil, hash); !slices.Equal(want, got) {
				require.Equal(t, want, got)
			}
		}
	}
	for i := range uint32(items) {
		r := indexed{uint32(mix(random.Uint64N(hashes))), location{offset: i}}
		x.add(r)
		all, model[r.hash] = append(all, r), append(model[r.hash], r.location)
		if i > 10_000 && i%5000 == 0 {
			require.Less(t, x.memory(), 22*x.count)
		}
	}
	requireModel()

	random.Shuffle(items, func(i, j int) { all[i], all[j] = all[j], all[i] })
	for i, r := range all {
		require.True(t, x.has(r))
		x.remove(r)
		require.False(t, x.has(r))
		model[r.hash] = slices.DeleteFunc(model[r.hash], func(at location) bool { return at == r.location })
		if i%20_000 == 19_000 {
			requireModel()
			require.Less(t, x.memory(), 64*x.count)
		}
	}
	require.Len(t, x.buckets, 1)
}
