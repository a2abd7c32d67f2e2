package report

import (
	"cmp"
	"container/heap"
	"slices"

	"github.com/paxoskv/paxoskv/term"
)

// rankedKey is the key of a message or a hint. Its rank is usually the time since which it is due.
type rankedKey struct {
	rank int64
	key  term.Raw
}

// compareRank orders keys by rank, and the messages of one sequence by their position in it.
func compareRank(a, b rankedKey) int {
	if a.rank != b.rank {
		return cmp.Compare(a.rank, b.rank)
	}
	return slices.Compare(a.key, b.key)
}

// firstKeys keeps the first maxInspected keys, in a heap whose root is the last of them.
type firstKeys []rankedKey

func (o *firstKeys) add(rank int64, key term.Raw) {
	switch k := (rankedKey{rank, key}); {
	case len(*o) < maxInspected:
		heap.Push(o, k)
	case compareRank(k, (*o)[0]) < 0:
		(*o)[0] = k
		heap.Fix(o, 0)
	}
}

func (o *firstKeys) Len() int           { return len(*o) }
func (o *firstKeys) Less(i, j int) bool { return compareRank((*o)[i], (*o)[j]) > 0 }
func (o *firstKeys) Swap(i, j int)      { (*o)[i], (*o)[j] = (*o)[j], (*o)[i] }

// Push implements heap.Interface.
func (o *firstKeys) Push(k any) { *o = append(*o, k.(rankedKey)) }

// Pop implements heap.Interface.
func (o *firstKeys) Pop() any {
	last := (*o)[len(*o)-1]
	*o = (*o)[:len(*o)-1]
	return last
}
