package status

import (
	"iter"
	"maps"
	"sync/atomic"
)

const (
	// maxLabels limits the labels of a Labeled, because callers may choose them.
	maxLabels = 128
	// OtherLabel replaces the labels beyond that limit.
	OtherLabel = "other"
)

// Labeled has one T for each value of a metric's label. The zero Labeled is ready to use, and safe
// for concurrent use.
type Labeled[T any] struct {
	// byLabel is copied on write.
	byLabel atomic.Pointer[map[string]*T]
}

// Of returns the T of a label, and creates it if necessary.
func (l *Labeled[T]) Of(label string) *T {
	for {
		current := l.byLabel.Load()
		var known map[string]*T
		if current != nil {
			known = *current
		}
		if known[label] == nil && len(known) >= maxLabels {
			label = OtherLabel
		}
		if value := known[label]; value != nil {
			return value
		}
		extended := map[string]*T{label: new(T)}
		maps.Copy(extended, known)
		l.byLabel.CompareAndSwap(current, &extended)
	}
}

// All iterates over the labels, in no order.
func (l *Labeled[T]) All() iter.Seq2[string, *T] {
	if current := l.byLabel.Load(); current != nil {
		return maps.All(*current)
	}
	return func(func(string, *T) bool) {}
}
