package seglog

import (
	"math/rand/v2"
	"slices"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// hasCollision reports whether two items of an index have one hash.
func hasCollision(x *index) bool {
	var all []indexed
	for _, b := range x.buckets {
		all = b.appendItems(all)
	}
	return slices.ContainsFunc(all, func(r indexed) bool { return len(x.appendAll(nil, r.hash)) > 1 })
}

// memory returns the bytes that an index has allocated.
func (x *index) memory() (bytes int) {
	for _, b := range x.buckets {
		bytes += cap(b.items)
	}
	return bytes + cap(x.buckets)*int(unsafe.Sizeof(bucket{}))
}

func TestIndexKeepsOrderAndStaysSmallWhileItGrowsAndShrinks(t *testing.T) {
	parts.Repetition(t)
	const items, hashes, recordsPerSegment = 100_000, 60_000, 10_000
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
		r := indexed{uint32(mix(random.Uint64N(hashes))), location{segment: 1000 + i/recordsPerSegment, offset: i % recordsPerSegment * 151, size: 120 + i%30}}
		x.add(r)
		all, model[r.hash] = append(all, r), append(model[r.hash], r.location)
		if i > 10_000 && i%5000 == 0 {
			require.Less(t, x.memory(), 10*x.count)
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
			require.Less(t, x.memory(), 28*x.count)
		}
	}
	require.Len(t, x.buckets, 1)
}

func TestBucketKeepsEveryBit(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 2000 {
		var common, varying fields
		for i := range common {
			common[i], varying[i] = random.Uint32(), ^uint32(0)>>(random.IntN(3)*random.IntN(17))<<(random.IntN(2)*random.IntN(33))
		}
		draw := func() indexed {
			f := common
			for i := range f {
				f[i] ^= random.Uint32() & varying[i]
			}
			return f.indexed()
		}
		var b bucket
		var want []indexed
		for range 10 {
			r := draw()
			require.Equal(t, slices.Contains(want, r), b.find(r) >= 0)
			b.add(r)
			want = append(want, r)
		}
		b.remove(want[0])
		require.Equal(t, want[1:], b.appendItems(nil))
	}
}
