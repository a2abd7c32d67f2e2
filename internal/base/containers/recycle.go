package containers

// MaxRecycled is the largest capacity, in items, that Recycle keeps.
const MaxRecycled = 4096

// Recycle clears a slice and returns it empty, for reuse. It returns nil for a large slice, so that
// the memory that a burst needed is released.
func Recycle[T any](items []T) []T {
	if cap(items) > MaxRecycled {
		return nil
	}
	clear(items)
	return items[:0]
}
