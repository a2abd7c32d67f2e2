package report

import (
	"cmp"
	"container/heap"
	"slices"

	"github.com/paxoskv/paxoskv/term"
)

// dueMessage is the key of a message, and the time since which it is due.
type dueMessage struct {
	dueAt int64
	key   term.Raw
}

// compareDue orders messages by time, and those of one sequence by their position in it.
func compareDue(a, b dueMessage) int {
	if a.dueAt != b.dueAt {
		return cmp.Compare(a.dueAt, b.dueAt)
	}
	return slices.Compare(a.key, b.key)
}

// oldestMessages keeps the first maxInspected messages, in a heap whose root is the latest.
type oldestMessages []dueMessage

func (o *oldestMessages) add(dueAt int64, key term.Raw) {
	switch m := (dueMessage{dueAt, key}); {
	case len(*o) < maxInspected:
		heap.Push(o, m)
	case compareDue(m, (*o)[0]) < 0:
		(*o)[0] = m
		heap.Fix(o, 0)
	}
}

func (o *oldestMessages) Len() int           { return len(*o) }
func (o *oldestMessages) Less(i, j int) bool { return compareDue((*o)[i], (*o)[j]) > 0 }
func (o *oldestMessages) Swap(i, j int)      { (*o)[i], (*o)[j] = (*o)[j], (*o)[i] }

// Push implements heap.Interface.
func (o *oldestMessages) Push(m any) { *o = append(*o, m.(dueMessage)) }

// Pop implements heap.Interface.
func (o *oldestMessages) Pop() any {
	last := (*o)[len(*o)-1]
	*o = (*o)[:len(*o)-1]
	return last
}
