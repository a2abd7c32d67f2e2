package disktest

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// ReadValues returns what disk.Store.ReadValues returns after the given writes, if the store keeps
// no replaced value.
func ReadValues(writes []paxos.Write, refs []paxos.ValueRef) []paxos.Value {
	values := make([]paxos.Value, len(refs))
	for i, ref := range refs {
		if e := heldEntry(writes, ref.Key); e.Live() && e.Rev == ref.Rev {
			values[i] = e.Value
		}
	}
	return values
}

// heldEntry returns the accepted entry of a key after the given writes, or nil.
func heldEntry(writes []paxos.Write, key paxos.Key) *paxos.Entry {
	for i := range slices.Backward(writes) {
		switch w := &writes[i]; {
		case w.Kind == paxos.WriteWipe, w.Kind == paxos.WriteDrop && w.Record.Key == key:
			return nil
		case w.Kind == paxos.WriteRecord && w.Record.Key == key:
			return w.Record.Held.Entry
		}
	}
	return nil
}
