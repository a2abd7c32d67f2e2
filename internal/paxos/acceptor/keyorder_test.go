package acceptor

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// collidingKeys returns pairs of keys whose hashes have the same low half. A quarter of the keys
// are outside the bucket "x/".
func collidingKeys(pairs int) (keys []paxos.Key) {
	seen := make(map[uint32]paxos.Key)
	for i := 0; len(keys) < 2*pairs; i++ {
		key := paxos.Key(fmt.Sprint([]string{"x/", "x/", "x/", "y/"}[i%4], i))
		half := uint32(paxos.Hash(key))
		if other, ok := seen[half]; ok {
			keys = append(keys, other, key)
		}
		seen[half] = key
	}
	return keys
}

// Few keys put those with one hash into one leaf, and long keys make many leaves.
func TestIndexMatchesSortedKeys(t *testing.T) {
	colliding := collidingKeys(8)
	for seed, others := range []int{0, 30, 1000} {
		r, s := rand.New(rand.NewPCG(uint64(seed), 0)), newShelf(t)
		all, stored := append(slices.Clone(colliding), "x/"), make(map[paxos.Key]bool)
		for i := range others {
			all = append(all, paxos.Key(fmt.Sprint("x/", i, strings.Repeat("-", 1+r.IntN(2000)))))
		}
		toggle := func() {
			if key := all[r.IntN(len(all))]; stored[key] {
				s.a.drop(key, &paxos.Output{})
				delete(stored, key)
			} else {
				s.put(key)
				stored[key] = true
			}
		}
		for round := range 40 {
			if round%10 == 5 {
				s.a.indexes = indexes{hasOmitted: true}
			}
			s.a.useIndex("x/")
			for range len(all)/2 + 20 {
				toggle()
				s.a.BuildIndex()
			}
			s.requireListed([]string{"", "1", "25", "9"}[r.IntN(4)], slices.Sorted(maps.Keys(stored)))
		}
	}
}

// requireListed checks that an inventory and ranges have those of the sorted keys that continue the
// bucket "x/" with text.
func (s *shelf) requireListed(text string, keys []paxos.Key) {
	want := slices.DeleteFunc(keys, func(key paxos.Key) bool { return !hasPrefix(key, paxos.Key("x/"+text)) })
	held, _ := s.listByPrefix(text)
	var listed []paxos.Key
	for _, h := range held {
		listed = append(listed, h.Key)
	}
	slices.Sort(listed)
	require.True(s.t, slices.Equal(want, listed), "the inventory of %q", text)
	require.True(s.t, slices.Equal(want, s.pages(text, 7)), "the ranges of %q", text)
}

func TestLeavesAreShortAndEndWithTheirKeys(t *testing.T) {
	const keys = 20_000
	s := newShelf(t)
	s.buildIndex()
	s.load("x/", keys)
	x := s.a.useIndex("x/")
	require.Less(t, len(x.leaves), keys/100)
	for _, l := range x.leaves {
		require.LessOrEqual(t, l.bytes, maxLeafBytes)
	}
	for i := range keys {
		s.a.drop(paxos.Key(fmt.Sprint("x/", i)), &paxos.Output{})
	}
	require.Len(t, x.leaves, 1)
	require.Zero(t, x.leaves[0].bytes)
}

// The first read of each path sorts a leaf.
func TestLookUpOfManyPathsSortsInShortSteps(t *testing.T) {
	s, some := newShelf(t), selection{prefix: "x/"}
	s.load("x/", 2*inventoryScan)
	s.buildIndex()
	for i := 100; i < 1000; i++ {
		some.paths = append(some.paths, pathOf(fmt.Sprint(i, "/"))...)
	}
	x := s.a.useIndex("x/")
	for ok := false; !ok; {
		before := x.sorted
		_, ok = s.a.lookUp(some)
		require.Less(t, x.sorted-before, inventoryScan*5/4)
		require.True(t, ok || x.sorted > before)
	}
}
