package capacity

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// inFlightDivisor is the ratio of the room to the growth that one proposer may have in flight. No
// announcement includes that growth yet, and the other proposers count on the same room.
const inFlightDivisor = 8

// assumedUpkeepRoom is the room, in bytes, of a node that admits upkeep although its gauges show
// less: see Meter.refusesUpkeep.
const assumedUpkeepRoom = minUpkeepRoom / 4

// Headroom has the bytes that a node or a quorum can still store, for each class of writes.
type Headroom [paxos.Classes]int64

// Ample is the headroom of a node that has no limits, or announces none.
var Ample = HeadroomOf(&paxos.Space{})

// HeadroomOf returns the headroom of a node. The quota counts no lineage, so it does not limit
// overwrites. It does not limit recovery either, which adds a bounded size to each existing key.
func HeadroomOf(s *paxos.Space) (h Headroom) {
	if !s.Full {
		h[paxos.ClassData] = min(room(s, lastWriteAt), cmp.Or(s.MaxWrite, Unlimited))
	}
	if !s.RefusesUpkeep {
		h[paxos.ClassUpkeep] = max(room(s, upkeepAt), assumedUpkeepRoom)
	}
	h[paxos.ClassOverwrite] = max(physicalRoom(s, overfullAt), 0)
	if physicalRoom(s, upkeepAt) <= 0 { // if it admits upkeep there, its limit has fallen
		h[paxos.ClassOverwrite] = h[paxos.ClassUpkeep]
	}
	h[paxos.ClassRecovery] = max(physicalRoom(s, recoveryAt), h[paxos.ClassUpkeep])
	h[paxos.ClassRestore] = roomToRestore(s)
	h[paxos.ClassRelease] = Unlimited
	return h
}

// OfQuorum returns the headroom of the best quorum among the members. Without a quorum it is Ample,
// because writes then fail for that reason.
func OfQuorum(members []Headroom, quorum int) (best Headroom) {
	if len(members) < quorum {
		return Ample
	}
	for class := range paxos.Classes {
		bytes := make([]int64, 0, 8)
		for i := range members {
			bytes = append(bytes, members[i][class])
		}
		slices.Sort(bytes)
		best[class] = bytes[len(bytes)-quorum]
	}
	return best
}

// Differs reports whether h differs enough from an earlier headroom to be announced. The steps are
// relative, so a node that fills up sends a few dozen announcements for each class.
func (h Headroom) Differs(earlier Headroom) bool {
	for class, bytes := range earlier {
		if h[class] < bytes-bytes/8 || h[class] > bytes+bytes/4 {
			return true
		}
	}
	return false
}

// Demand is the room that a write needs.
type Demand struct {
	Class paxos.Class
	Bytes int64
}

// DemandOf returns the demand of a change that a request of a class makes. One that does not grow
// the data has at least the class of an overwrite, and a deletion needs no room.
func (h *Headroom) DemandOf(c Change, class paxos.Class) Demand {
	if c.After.Tombstone {
		return Demand{Class: paxos.ClassRelease}
	}
	if class == paxos.ClassOverwrite && c.After.IsIntent() {
		return demandOfIntent(c)
	}
	if growth := c.Growth(); growth > 0 {
		return Demand{Class: class, Bytes: growth}
	}
	d := Demand{Class: class, Bytes: max(c.FootprintGrowth(), 0)}
	switch {
	case d.Bytes == 0, class == paxos.ClassRelease:
		d.Class = paxos.ClassRelease
	case class == paxos.ClassUpkeep && c.isRenewal(): // even a short refusal could end its locks
		d.Class = paxos.ClassRelease
	case c.isRenewal():
		d.Class = paxos.ClassRecovery
	case class == paxos.ClassData, h[class] < h[paxos.ClassOverwrite]:
		d.Class = paxos.ClassOverwrite
	}
	return d
}

// demandOfIntent returns the demand of an intent whose transaction does not grow the data. The
// intent has both values of its key, but only its lineage outlasts the transaction.
func demandOfIntent(c Change) Demand {
	if !c.Before.Live() || lineageBytes(c.After) <= lineageBytes(c.Before) {
		return Demand{Class: paxos.ClassRelease}
	}
	return Demand{Class: paxos.ClassOverwrite, Bytes: lineageBytes(c.After) - lineageBytes(c.Before)}
}

// InFlight has the sum of the demands of a proposer's unfinished writes, for each class.
type InFlight [paxos.Classes]int64

func (f *InFlight) total() (bytes int64) {
	for _, ofClass := range f {
		bytes += ofClass
	}
	return bytes
}

// Verdict is the decision about a write.
type Verdict uint8

// The verdicts.
const (
	Admit Verdict = iota
	Delay         // until the proposer's other writes have ended
	Await         // until the expected room is there
	Refuse
)

// Check decides whether a write may be proposed, given the proposer's other writes.
//
// Data can be long, so it has to fit. The other classes add little, and are admitted until the use
// reaches their position. They wait only for their own class, so that long values delay no lock.
func (h *Headroom) Check(d Demand, others *InFlight) Verdict {
	room, needed, inFlight := h[d.Class], int64(1), others[d.Class]
	switch d.Class {
	case paxos.ClassRelease:
		return Admit
	case paxos.ClassData:
		needed, inFlight = d.Bytes, others.total()
	case paxos.ClassRestore: // less of the margin is left to absorb the writes in flight
		needed, inFlight = d.Bytes, others.total()
		room = max(h[paxos.ClassData], room-inFlight)
	}
	switch {
	case room < needed:
		return Refuse
	case inFlight > room/inFlightDivisor:
		return Delay
	}
	return Admit
}
