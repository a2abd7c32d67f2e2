package machine

import (
	"container/heap"

	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// erasureOrder merges the keys of the ready batches into ascending order, which is that of the tree
// on disk. A checkpoint then rewrites a few adjacent pages, instead of a page for almost every
// erased key.
//
// Batches that arrive during a pass wait for the next one, so that they cannot postpone the highest
// keys forever.
type erasureOrder struct {
	pass, nextPass containers.Heap[placedBatch, *placedBatch]
}

// placedBatch is a batch with its lowest remaining key, which is empty if it has none.
type placedBatch struct {
	key   paxos.Key
	batch *erasureBatch
}

func (b *placedBatch) Before(other *placedBatch) bool { return b.key < other.key }

func place(b *erasureBatch) placedBatch {
	if len(b.Keys) == 0 {
		return placedBatch{batch: b}
	}
	return placedBatch{b.Keys[0], b}
}

func (o *erasureOrder) empty() bool { return len(o.pass)+len(o.nextPass) == 0 }

// push adds a batch to the next pass. Its keys become a heap, because sorting a million would block
// the node.
func (o *erasureOrder) push(b *erasureBatch) {
	heap.Init((*keyHeap)(&b.Keys))
	o.nextPass.Push(place(b))
}

// next removes and returns the next key, with its batch. After the last key of a batch, it removes
// the batch and returns it as finished. The order must not be empty.
func (o *erasureOrder) next() (b *erasureBatch, key paxos.Key, finished bool) {
	if len(o.pass) == 0 {
		o.pass, o.nextPass = o.nextPass, o.pass
	}
	first := o.pass.Pop()
	b = first.batch
	if len(b.Keys) > 0 {
		heap.Pop((*keyHeap)(&b.Keys))
		o.pass.Push(place(b))
		return b, first.key, false
	}
	if len(o.pass) == 0 {
		o.pass = containers.Recycle(o.pass)
	}
	return b, "", true
}

// keyHeap implements heap.Interface.
type keyHeap []paxos.Key

func (h *keyHeap) Len() int           { return len(*h) }
func (h *keyHeap) Less(i, j int) bool { return (*h)[i] < (*h)[j] }
func (h *keyHeap) Swap(i, j int)      { (*h)[i], (*h)[j] = (*h)[j], (*h)[i] }
func (h *keyHeap) Push(key any)       { *h = append(*h, key.(paxos.Key)) }

// Pop returns nil instead of the key, which would be an allocation.
func (h *keyHeap) Pop() any {
	*h = (*h)[:len(*h)-1]
	return nil
}
