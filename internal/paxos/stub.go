package paxos

// A stub is a live entry without its value. A persistent acceptor stores each long entry as a stub,
// and reads the value from the disk when an input needs it. No stub is ever proposed or written.
// See "Values on disk" in docs/protocol.md.

// IsStub reports whether e, which may be nil, lacks its value.
func (e *Entry) IsStub() bool { return e != nil && e.StubBytes != 0 }

// ValueBytes returns the length of the value, even if e is a stub; 0 for nil.
func (e *Entry) ValueBytes() int {
	if e == nil {
		return 0
	}
	return len(e.Value) + int(e.StubBytes)
}

// ValueRef identifies a value on the disk: a rev of a key has only one.
type ValueRef struct {
	Key Key
	Rev Rev
}
