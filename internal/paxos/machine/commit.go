package machine

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Commits implements group commit. It holds back the outputs of a replica's steps until their
// writes are durable. Steps that arrive during a write are written together as the next batch.
//
// Every step passes through Commits in order, because a step that writes nothing may still report
// the change of an earlier step. Such a step is not delayed if no write is pending for its hash
// slot.
type Commits struct {
	// held are the outputs that wait for a write, oldest first.
	held []paxos.Output
	// writing is the number of held steps in the batch that is being written.
	writing int
	// weight is the approximate size of the held steps, in bytes.
	weight int
	// released is the number of held steps that have been released so far. lastWrite is the
	// sequence number of the last held step for each hash slot and, at index Slots, of the last one
	// with a write that belongs to no slot.
	released  uint64
	lastWrite [paxos.Slots + 1]uint64
	// cuts are the ends of the full batches that wait. openWrites and openBytes are the size of the
	// batch after them.
	cuts                  containers.Queue[cut]
	openWrites, openBytes int
}

// maxBatchBytes is the weight at which a batch is full, like one with Timing.BatchWrites. The disk
// needs several times its size in memory, so it must not get a whole backlog at once.
const maxBatchBytes = 4 << 20

// maxBatchBytesWhenFull replaces maxBatchBytes on a full node, whose disk may have only a part of
// its reserve left. A longer batch could take the room that the cleaner needs to free any space.
const maxBatchBytesWhenFull = 512 << 10

// maxPresizedSteps bounds the room for outputs that an idle node keeps.
const maxPresizedSteps = 256

// cut is the end of a batch, with the state that the batch makes durable.
type cut struct {
	// step is the sequence number of its last step.
	step uint64
	// reserved is the ballot reservation, and applied the result of Acceptor.Applied.
	reserved, applied uint64
	storedBytes       int64
}

// isFull reports whether the newest batch has reached its limit.
func (c *Commits) isFull(maxWrites, maxBytes int) bool {
	return c.openWrites >= maxWrites || c.openBytes >= maxBytes
}

// cutAt ends the newest batch after the last step.
func (c *Commits) cutAt(end cut) {
	end.step = c.released + uint64(len(c.held))
	c.cuts.Push(end)
	c.openWrites, c.openBytes = 0, 0
}

// Durable reports whether all writes that affect a hash slot are durable. For Slots it covers all
// writes.
func (c *Commits) Durable(slot int) bool {
	return len(c.held) == 0 || slot != paxos.Slots && max(c.lastWrite[slot], c.lastWrite[paxos.Slots]) <= c.released
}

// Add takes the output of a step and reports whether the caller may carry it out now. slot is the
// hash slot of the step, or Slots if it is not limited to one. A held output is returned later by
// End, and out keeps only its monitor changes: no other node sees them, so they never wait.
func (c *Commits) Add(slot int, out *paxos.Output) bool {
	if len(out.Writes) == 0 && c.Durable(slot) {
		return true
	}
	c.held = append(c.held, *out)
	held := &c.held[len(c.held)-1]
	held.Monitors = nil
	if slot != paxos.Slots { // later replies for the slot must not overtake this one
		c.lastWrite[slot] = c.released + uint64(len(c.held))
	}
	for i := range held.Writes {
		c.lastWrite[slotOfWrite(&held.Writes[i])] = c.released + uint64(len(c.held))
	}
	weight := held.Weight()
	c.weight += weight
	if len(held.Writes) > 0 {
		c.openWrites += len(held.Writes)
		c.openBytes += weight
	}
	*out = paxos.Output{Monitors: out.Monitors}
	return false
}

// Begin returns the next batch of writes, which the caller must make durable atomically. It returns
// nil if nothing is pending or a batch is in progress. current is the state after the last step.
func (c *Commits) Begin(current cut) (ws []paxos.Write, end cut) {
	if c.writing > 0 || len(c.held) == 0 {
		return nil, end
	}
	if c.cuts.Empty() {
		c.cutAt(current)
	}
	end = c.cuts.Pop()
	c.writing = int(end.step - c.released)
	ws = slices.Grow(ws, c.writing) // most steps have one write
	for i := range c.writing {
		ws = append(ws, c.held[i].Writes...)
	}
	return ws, end
}

// End records that the batch from Begin is durable, and returns the outputs that may be carried out
// now, in order.
func (c *Commits) End() []paxos.Output {
	n := c.writing
	for n < len(c.held) && len(c.held[n].Writes) == 0 {
		n++
	}
	out := c.held[:n]
	for i := range out {
		c.weight -= out[i].Weight()
	}
	// The next batch is probably as long as this one, and outputs are expensive to move.
	c.held = append(make([]paxos.Output, 0, len(c.held)-n+min(n, maxPresizedSteps)), c.held[n:]...)
	c.writing, c.released = 0, c.released+uint64(n)
	return out
}

// slotOfWrite returns the hash slot that a write affects, or Slots if it is not limited to one.
func slotOfWrite(w *paxos.Write) int {
	switch w.Kind {
	case paxos.WritePromise, paxos.WriteRecord, paxos.WriteProvisional, paxos.WriteDrop:
		return paxos.SlotOf(w.Record.Key)
	case paxos.WriteSlot:
		return w.Slot.Slot
	}
	return paxos.Slots
}
