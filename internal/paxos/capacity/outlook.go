package capacity

import "github.com/paxoskv/paxoskv/internal/paxos"

// Some of a node's use is transient: its tombstones are collected, if necessary after the seat of a
// failed member is vacated, and the next measurement of its disk ends the overestimate by
// diskFactor. A write that lacks only that room waits for it.

// Outlook has the room of a node or a quorum now, and without the transient use.
type Outlook struct {
	Now, Expected Headroom
	// AwaitsCollection is as in paxos.Forecast. For a quorum, one member suffices.
	AwaitsCollection bool
}

// Wait is the reason why a write waits for the expected room.
type Wait uint8

// The reasons.
const (
	NoWait Wait = iota
	// WaitUncertain means that the room may never come. If the wait ends first, the write is
	// refused.
	WaitUncertain
	// WaitForCollection lasts as long as the vacating of a seat or a merge. If the wait ends first,
	// the write has timed out, because a cluster with all members would have admitted it.
	WaitForCollection
)

// AmpleOutlook is that of a node that has no limits, or announces none.
var AmpleOutlook = Outlook{Now: Ample, Expected: Ample}

// Check is Headroom.Check, but returns Await for a write that fits the expected room.
func (o *Outlook) Check(d Demand, others *InFlight) Verdict {
	verdict := o.Now.Check(d, others)
	if verdict == Refuse && o.Expected.Check(d, others) != Refuse {
		return Await
	}
	return verdict
}

// Outlook returns the room of the node. It assumes that no failed member prevents a collection.
func (m *Meter) Outlook() Outlook {
	settled := m.settled()
	return Outlook{Now: HeadroomOf(&m.space), Expected: HeadroomOf(&settled),
		AwaitsCollection: m.countsTombstones() && m.IsBurdenedByTombstones()}
}

// settled returns the space that the node would have without its transient use.
func (m *Meter) settled() paxos.Space {
	later, tombstones := *m, m.usage.Tombstones
	later.limits.DiskUsed += m.usage.Footprint - m.limits.Durable - tombstones.in(paxos.Disk)
	later.limits.Durable = m.usage.Footprint
	later.usage.Heap -= tombstones.in(paxos.Memory)
	later.usage.Tombstones = Tombstones{}
	later.updateSpace()
	return later.space
}
