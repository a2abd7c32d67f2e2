package machine

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Commits holds back the outputs of a replica's steps until their writes are durable. Every
// step goes through it in turn, so that outputs only report durable state: a step that
// changed nothing may report what an earlier one changed. If that cannot be, because no write for
// the keys of its slot is on its way, it does not wait.
//
// While writes are in progress, further steps gather and are then written together.
type Commits struct {
	held []paxos.Output
	// writing is how many of the held steps are being written.
	writing int
	// weight is the weight of all held steps.
	weight int
	// released is how many steps were let go. last is which step was the last to write something in a
	// slot and, at Slots, something else.
	released  uint64
	lastWrite [paxos.Slots + 1]uint64
}

// Durable says whether all that was written in a slot is durable; for Slots, all that was written.
func (c *Commits) Durable(slot int) bool {
	return len(c.held) == 0 || slot != paxos.Slots && max(c.lastWrite[slot], c.lastWrite[paxos.Slots]) <= c.released
}

// Add takes the output of a step about a slot, or about anything if that is Slots, and returns
// whether to carry it out now. If not, it is kept for End, and out is empty. Only watches always
// have to be carried out now, because no other node learns of them.
func (c *Commits) Add(slot int, out *paxos.Output) bool {
	if len(out.Writes) == 0 && c.Durable(slot) {
		return true
	}
	held := *out
	held.Watches = nil
	c.held = append(c.held, held)
	if slot != paxos.Slots { // later answers about it do not overtake this one
		c.lastWrite[slot] = c.released + uint64(len(c.held))
	}
	for i := range held.Writes {
		c.lastWrite[slotOfWrite(&held.Writes[i])] = c.released + uint64(len(c.held))
	}
	c.weight += held.Weight()
	*out = paxos.Output{Watches: out.Watches}
	return false
}

// Begin returns the writes that have to be made durable now, all or none of them. It
// returns nil if there are none, or if writes are already in progress.
func (c *Commits) Begin() []paxos.Write {
	if c.writing > 0 {
		return nil
	}
	c.writing = len(c.held)
	var ws []paxos.Write
	for i := range c.held {
		ws = append(ws, c.held[i].Writes...)
	}
	return ws
}

// End records that the writes of Begin are durable, and returns what has to be carried
// out now, in order.
func (c *Commits) End() []paxos.Output {
	n := c.writing
	for n < len(c.held) && len(c.held[n].Writes) == 0 {
		n++
	}
	out := c.held[:n]
	for i := range out {
		c.weight -= out[i].Weight()
	}
	c.held, c.writing, c.released = slices.Clone(c.held[n:]), 0, c.released+uint64(n)
	return out
}

// slotOfWrite is the one whose keys the write is about, or Slots.
func slotOfWrite(w *paxos.Write) int {
	switch w.Kind {
	case paxos.WritePromise, paxos.WriteRecord, paxos.WriteDrop:
		return paxos.SlotOf(w.Record.Key)
	case paxos.WriteSlot:
		return w.Slot.Slot
	}
	return paxos.Slots
}
