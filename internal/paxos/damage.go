package paxos

// A node whose disk has damaged a value requests it from the other nodes. If none has it, the entry
// is lost: it keeps its rev, its ties and its place in the rounds, but no longer has a value. See
// "Damage" in docs/internals/protocol.md.

// Messages of a repair. They require CapDamage, and belong to no epoch, because a rev has one value
// in all of them.
type (
	// ValueRequest requests a value from any node that has it on its disk or in memory.
	ValueRequest struct{ Ref ValueRef }
	// ValueReply is the reply to ValueRequest. Value is empty if the sender has no intact copy.
	ValueReply struct {
		Ref   ValueRef
		Value Value
	}
)

// Messages that precede the discard of a spare's records, which may have the last intact copy of a
// value. They require CapDamage.
type (
	// IntactRequest requests an Intact from a member.
	IntactRequest struct{}
	// Intact reports that the sender has merged, and knows of no damaged record. Any other member
	// does not reply.
	Intact struct{}
)

// IsLost reports whether e, which may be nil, is a stub whose value could not be obtained. Unlike
// other stubs, it may be proposed, copied and written.
func (e *Entry) IsLost() bool { return e != nil && e.Lost }

// AsLost returns a copy of a live entry whose value is lost.
func (e *Entry) AsLost() *Entry {
	lost := e.Stub()
	lost.Lost = true
	return lost
}

// HasLostEntry reports whether the entry of the record is lost.
func (r KeyRecord) HasLostEntry() bool { return r.Held.Entry.IsLost() }

// DamageCounts summarizes the damage that an acceptor knows of.
type DamageCounts struct {
	// Unrepaired is the number of damaged records. Of those, the disk lacks Unwritten entirely, and
	// no reachable node had the value of Lost.
	Unrepaired, Unwritten, Lost int
	// Repaired is the number of records that this incarnation has written again intact.
	Repaired uint64
}
