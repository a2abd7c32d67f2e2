package capacity

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// inFlightDivisor is the ratio of the room to the growth that one proposer may have in flight. No
// announcement includes that growth yet, and the other proposers count on the same room.
const inFlightDivisor = 8

// Headroom is what a node or a quorum can still store.
type Headroom struct {
	// Bytes is the largest growth of a write, or 0 if the node or the quorum is full.
	Bytes int64
	// RestoreBytes is Bytes for the puts of a restore. It is never less.
	RestoreBytes int64
	// HasAllowance reports that there is room for locks and sessions.
	HasAllowance bool
}

// Ample is the headroom of a node that has no limits, or announces none.
var Ample = Headroom{Bytes: Unlimited, RestoreBytes: Unlimited, HasAllowance: true}

// HeadroomOf returns the headroom of a node.
func HeadroomOf(s *paxos.Space) Headroom {
	h := Headroom{RestoreBytes: roomToRestore(s), HasAllowance: !s.Full || !s.AllowanceSpent}
	if !s.Full {
		h.Bytes = min(room(s, lastWriteAt), cmp.Or(s.MaxWrite, Unlimited))
	}
	return h
}

// OfQuorum returns the headroom of the best quorum among the members. Without a quorum it is Ample,
// because writes then fail for that reason.
func OfQuorum(members []Headroom, quorum int) Headroom {
	if len(members) < quorum {
		return Ample
	}
	bytes, restoreBytes, allowances := make([]int64, 0, 8), make([]int64, 0, 8), 0
	for _, h := range members {
		bytes, restoreBytes = append(bytes, h.Bytes), append(restoreBytes, h.RestoreBytes)
		if h.HasAllowance {
			allowances++
		}
	}
	slices.Sort(bytes)
	slices.Sort(restoreBytes)
	return Headroom{
		Bytes:        bytes[len(bytes)-quorum],
		RestoreBytes: restoreBytes[len(restoreBytes)-quorum],
		HasAllowance: allowances >= quorum,
	}
}

// ForRestore returns the headroom that a put of a restore is checked against. It deducts the growth
// in flight, because less of the margin is left to absorb it.
func (h Headroom) ForRestore(inFlight int64) Headroom {
	h.Bytes = max(h.Bytes, h.RestoreBytes-inFlight)
	return h
}

// Differs reports whether h differs enough from an earlier headroom to be announced. The steps are
// relative, so a node that fills up sends a few dozen announcements.
func (h Headroom) Differs(earlier Headroom) bool {
	return h.HasAllowance != earlier.HasAllowance || differs(h.Bytes, earlier.Bytes) || differs(h.RestoreBytes, earlier.RestoreBytes)
}

func differs(bytes, earlier int64) bool {
	return bytes < earlier-earlier/8 || bytes > earlier+earlier/4
}

// Verdict is the decision about a write.
type Verdict uint8

// The verdicts.
const (
	Admit     Verdict = iota
	Delay             // until the proposer's other writes have ended
	NeedValue         // the decision needs the value that a stub lacks
	Refuse
)

// Check decides whether a change may be proposed. inFlight is the growth of the proposer's
// unfinished writes.
func (h Headroom) Check(c Change, inFlight int64) Verdict {
	growth := c.Growth()
	switch fits := growth <= h.Bytes; {
	case growth <= 0, fits && inFlight <= h.Bytes/inFlightDivisor:
		return Admit
	case paxos.IsInternal(c.Key), c.isClaim(), h.HasAllowance && isCoordination(c.Key, c.After):
		return Admit
	case fits:
		return Delay
	case c.Before.IsStub() && c.mayBeClaim():
		return NeedValue
	}
	return Refuse
}
