// Package containers provides generic collections that shrink after a burst, so that a node's
// memory use follows its current load rather than its peak.
package containers

import "strings"

// MinCapacity is the capacity, in items, at or below which a collection does not shrink. It covers
// the requests in flight under normal load.
const MinCapacity = 256

// Sparse reports whether a collection with the given length and capacity should shrink: its
// capacity exceeds MinCapacity and at most an eighth is in use.
func Sparse(length, capacity int) bool { return capacity > MinCapacity && length <= capacity/8 }

// Map is a map that shrinks after a burst; a Go map keeps its peak capacity. Read it through Items,
// and change it only through its methods.
type Map[K comparable, V any] struct {
	Items map[K]V
	// peak is the largest length of Items since it was allocated.
	peak int
}

// Set maps k to v.
func (m *Map[K, V]) Set(k K, v V) {
	if m.Items == nil {
		m.Items = make(map[K]V)
	}
	m.Items[k] = v
	m.peak = max(m.peak, len(m.Items))
}

// Delete removes k, and reallocates the map if it has become sparse.
func (m *Map[K, V]) Delete(k K) {
	delete(m.Items, k)
	if !Sparse(len(m.Items), m.peak) {
		return
	}
	less := make(map[K]V, len(m.Items))
	for k, v := range m.Items {
		less[k] = v
	}
	m.Items, m.peak = less, len(less)
}

// Cap returns the capacity in items, estimated as the peak length.
func (m *Map[K, V]) Cap() int { return m.peak }

// minQueueCap is the capacity, in items, at or below which a Queue does not shrink.
const minQueueCap = 1024

// Queue is a FIFO queue that reuses its backing array and shrinks after a burst.
type Queue[T any] struct {
	items []T
	next  int
}

// Len is the number of items.
func (q *Queue[T]) Len() int { return len(q.items) - q.next }

// Cap returns the capacity in items.
func (q *Queue[T]) Cap() int { return cap(q.items) }

// Empty reports whether the queue has no items.
func (q *Queue[T]) Empty() bool { return q.next == len(q.items) }

// First returns the oldest item, and Last the newest. The queue must not be empty.
func (q *Queue[T]) First() *T { return &q.items[q.next] }
func (q *Queue[T]) Last() *T  { return &q.items[len(q.items)-1] }

// Push adds items at the end.
func (q *Queue[T]) Push(xs ...T) {
	if q.next > len(q.items)/2 && len(q.items)+len(xs) > cap(q.items) { // a queue that never drains must be compacted here
		q.compact()
	}
	q.items = append(q.items, xs...)
}

// Pop removes and returns the first item. The queue must not be empty.
func (q *Queue[T]) Pop() T {
	var none T
	x := q.items[q.next]
	q.items[q.next] = none
	q.next++
	if q.Empty() || q.next >= minQueueCap && q.Len() < cap(q.items)/8 {
		q.compact()
	}
	return x
}

// DropLast removes the newest item. The queue must not be empty.
func (q *Queue[T]) DropLast() {
	clear(q.items[len(q.items)-1:])
	q.items = q.items[:len(q.items)-1]
}

// compact moves the items to the front of the array, or to a smaller array if they fill less than
// an eighth of a large one.
func (q *Queue[T]) compact() {
	left := q.items[q.next:]
	if cap(q.items) > minQueueCap && len(left) < cap(q.items)/8 {
		q.items = append(make([]T, 0, 2*len(left)), left...)
	} else {
		n := copy(q.items, left)
		clear(q.items[max(n, q.next):])
		q.items = q.items[:n]
	}
	q.next = 0
}

// FreeList keeps up to MinCapacity objects for reuse.
type FreeList[T any] []*T

// Take returns an object from the free list, not zeroed, or a new one if the list is empty.
func (s *FreeList[T]) Take() *T {
	last := len(*s) - 1
	if last < 0 {
		return new(T)
	}
	x := (*s)[last]
	*s = (*s)[:last]
	return x
}

// Keep returns x to the free list, unless the list is full.
func (s *FreeList[T]) Keep(x *T) {
	if len(*s) < MinCapacity {
		*s = append(*s, x)
	}
}

// StringArena packs short strings into shared chunks to save allocations. Use it for strings with
// similar lifetimes, because one live string retains its whole chunk.
type StringArena struct{ last strings.Builder }

// textChunkBytes is the size of a chunk of StringArena.
const textChunkBytes = 1 << 10

// Add returns a copy of b as a string.
func (t *StringArena) Add(b []byte) string {
	if len(b) > textChunkBytes/4 {
		return string(b)
	}
	if t.last.Cap()-t.last.Len() < len(b) {
		t.last.Reset()
		t.last.Grow(textChunkBytes)
	}
	from := t.last.Len()
	t.last.Write(b)
	return t.last.String()[from:]
}
