package explore

// memoized returns the cached value for the key at, and calls f to compute it the first time.
func memoized[K comparable, V any](memo map[K]V, at K, f func() V) V {
	v, ok := memo[at]
	if !ok {
		v = f()
		memo[at] = v
	}
	return v
}

// interned numbers distinct values from 1. The number 0 means none.
type interned[T any] struct {
	ids   map[string]int
	items []T
}

func newInterned[T any]() *interned[T] {
	return &interned[T]{ids: make(map[string]int), items: make([]T, 1)}
}

// id returns the number of the item with the given encoding, and adds the item if it is new.
func (n *interned[T]) id(encoding string, item T) int {
	if id, ok := n.ids[encoding]; ok {
		return id
	}
	id := len(n.items)
	n.ids[encoding] = id
	n.items = append(n.items, item)
	return id
}

func (n *interned[T]) at(id int) T { return n.items[id] }
