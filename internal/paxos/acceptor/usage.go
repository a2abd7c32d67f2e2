package acceptor

import "github.com/paxoskv/paxoskv/internal/paxos/capacity"

// Usage returns the size of the entries. The caller must not modify it.
func (a *Acceptor) Usage() *capacity.Usage { return &a.usage }

// HeapBytes estimates the memory that the entries occupy now: that of Usage, without the part for
// indexes that have not been built.
func (a *Acceptor) HeapBytes() int64 {
	records, indexed := int64(max(a.Len(), 1)), int64(0)
	for _, x := range a.indexes.all {
		indexed += int64(x.len)
	}
	return a.usage.Heap - a.usage.Index/records*(records-indexed)
}
