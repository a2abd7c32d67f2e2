package paxos

import "slices"

// A stub is a live entry without its value. A persistent acceptor stores each long entry as a stub,
// and reads the value from the disk when an input needs it. Only a lost one is ever proposed or
// written. See "Values on disk" in docs/internals/protocol.md.

// MaxInlineBytes is the default length of the longest value that is never omitted.
const MaxInlineBytes = 256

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

// ValueRead requests values from the disk. The caller passes them to Node.ValuesRead in the same
// order. A value is "" if it is damaged, and may be if the key's durable vote has another rev.
type ValueRead struct {
	ID   uint64
	Refs []ValueRef
}

// NeedsStub reports whether an entry, which may be nil, has a value that is longer than inlineBytes
// and may be omitted. Sweeps interpret the values of intents, and rounds compare those of names.
func NeedsStub(key Key, e *Entry, inlineBytes int) bool {
	return e.Live() && len(e.Value) > inlineBytes && !e.IsIntent() && !IsName(key)
}

// Stub returns a copy of a live entry without its value, which must not be empty.
func (e *Entry) Stub() *Entry {
	stub := *e
	stub.Value, stub.StubBytes, stub.Lost = "", uint32(e.ValueBytes()), false
	return &stub
}

// WithValue returns a copy of a stub with its value.
func (e *Entry) WithValue(v Value) *Entry {
	whole := *e
	whole.Value, whole.StubBytes, whole.Lost = v, 0, false
	return &whole
}

// WholeWeight is Weight, including the value that a stub lacks.
func (e *Entry) WholeWeight() int {
	if e == nil {
		return 0
	}
	return e.Weight() + int(e.StubBytes)
}

// AllowsStubs reports whether a request may get a reply with stubs.
func AllowsStubs(request Body) bool {
	switch m := request.(type) {
	case Prepare:
		return m.AllowsStub
	case Query:
		return m.AllowsStub
	case Survey:
		return m.AllowsStubs
	}
	return false
}

// WithoutStubs returns the form of a request that needs no CapStubs.
func WithoutStubs(request Body) Body {
	switch m := request.(type) {
	case Prepare:
		m.AllowsStub = false
		return m
	case Query:
		m.AllowsStub = false
		return m
	case Survey:
		m.AllowsStubs = false
		return m
	}
	return request
}

// HasStubs reports whether a reply has a stub.
func HasStubs(reply Body) bool {
	switch m := reply.(type) {
	case Promise:
		return m.Vote.Entry.IsStub()
	case Answer:
		return m.Vote.Entry.IsStub()
	case Surveyed:
		return slices.ContainsFunc(m.Votes, func(v BriefVote) bool { return v.Entry.IsStub() })
	}
	return false
}
