package containers

import (
	"container/heap"
	"slices"
)

// Heap is a binary min-heap ordered by Before, used for a node's timers and the simulator's events.
// container/heap would allocate for each element.
type Heap[T any, P interface {
	*T
	Before(*T) bool
}] []T

// Push adds an element.
func (h *Heap[T, P]) Push(x T) {
	q := append(*h, x)
	for i := len(q) - 1; i > 0; {
		up := (i - 1) / 2
		if !P(&q[i]).Before(&q[up]) {
			break
		}
		q[i], q[up] = q[up], q[i]
		i = up
	}
	*h = q
}

// Pop removes and returns the minimum. The heap must not be empty.
func (h *Heap[T, P]) Pop() T {
	var none T
	q := *h
	top, last := q[0], len(q)-1
	q[0] = q[last]
	q[last] = none
	q = q[:last]
	for i := 0; ; {
		next := 2*i + 1
		if next >= len(q) {
			break
		}
		if next+1 < len(q) && P(&q[next+1]).Before(&q[next]) {
			next++
		}
		if !P(&q[next]).Before(&q[i]) {
			break
		}
		q[i], q[next] = q[next], q[i]
		i = next
	}
	*h = q
	return top
}

// IndexedHeap is a min-heap whose elements store their own positions, so that any of them can be
// removed in logarithmic time. This suits deadlines, most of which are canceled before they expire.
type IndexedHeap[T interface {
	Before(T) bool
	// Place returns the element's position field: 1-based, or 0 if it is in no heap. An element can
	// be in only one heap at a time.
	Place() *int
}] struct{ all indexedSlice[T] }

// Len is the number of elements.
func (p *IndexedHeap[T]) Len() int { return len(p.all) }

// Cap returns the capacity in elements.
func (p *IndexedHeap[T]) Cap() int { return cap(p.all) }

// First returns the minimum. The heap must not be empty.
func (p *IndexedHeap[T]) First() T { return p.all[0] }

// Add inserts x, unless it is already in a heap.
func (p *IndexedHeap[T]) Add(x T) {
	if *x.Place() == 0 {
		heap.Push(&p.all, x)
	}
}

// Remove removes x, if it is in the heap.
func (p *IndexedHeap[T]) Remove(x T) {
	if at := *x.Place(); at > 0 {
		heap.Remove(&p.all, at-1)
	}
}

// indexedSlice implements heap.Interface.
type indexedSlice[T interface {
	Before(T) bool
	Place() *int
}] []T

func (p *indexedSlice[T]) Len() int           { return len(*p) }
func (p *indexedSlice[T]) Less(i, j int) bool { return (*p)[i].Before((*p)[j]) }

func (p *indexedSlice[T]) Swap(i, j int) {
	q := *p
	q[i], q[j] = q[j], q[i]
	*q[i].Place(), *q[j].Place() = i+1, j+1
}

func (p *indexedSlice[T]) Push(x any) {
	*p = append(*p, x.(T))
	*x.(T).Place() = len(*p)
}

func (p *indexedSlice[T]) Pop() any {
	var none T
	last := len(*p) - 1
	x := (*p)[last]
	(*p)[last], *x.Place() = none, 0
	*p = (*p)[:last]
	if Sparse(last, cap(*p)) { // shrink after a burst
		*p = slices.Clone(*p)
	}
	return x
}
