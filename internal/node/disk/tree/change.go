package tree

import (
	"encoding/binary"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// change sets the value of a name in the tree. A sealed value is never empty, so an empty one means
// deletion.
type change struct{ name, value []byte }

// appendChange encodes a change as a journal does: the length-prefixed name and the length-prefixed
// value.
func appendChange(b []byte, c change) []byte {
	for _, part := range [][]byte{c.name, c.value} {
		b = append(binary.AppendUvarint(b, uint64(len(part))), part...)
	}
	return b
}

// decodeChanges is the reverse of a series of appendChange.
func decodeChanges(b []byte) (cs []change, err error) {
	next := func() (part []byte) {
		n, used := binary.Uvarint(b)
		if used <= 0 || n > uint64(len(b)-used) {
			b, err = nil, fmt.Errorf("%w: truncated change in a journal", fault.ErrDamaged)
			return nil
		}
		part, b = b[used:used+int(n)], b[used+int(n):]
		return part
	}
	for len(b) > 0 {
		cs = append(cs, change{next(), next()})
	}
	return cs, err
}

// readChanges calls f with the values that changes put into the keys bucket.
func readChanges(cs []change, f func(paxos.Write)) error {
	for _, c := range cs {
		if len(c.value) == 0 {
			continue
		}
		w, err := readKey(c.name, c.value)
		if err != nil {
			return err
		}
		f(w)
	}
	return nil
}
