package membership

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// Under overload, each member may have yet to store different entries. A quorum then announces
// room, although the data already fills a member. So when a member becomes full, new data waits
// until the others have processed their backlog. That wait is short, because the full member may
// instead have missed deletes.

// lagIntervals is the length of that wait, in multiples of Timing.HelloInterval. The first interval
// has already begun.
const lagIntervals = 3

// lag is the state of the wait. Its intervals count down.
type lag struct {
	// filled is the name of the member that has become full last.
	filled    string
	intervals int
	// freedIntervals begins when deletes give a full member room. No wait starts meanwhile, because
	// a member that becomes full then probably has yet to apply them.
	freedIntervals int
}

// followLag starts or ends the wait if the space of a member has changed from before to after.
func (m *Member) followLag(n paxos.NodeID, before, after *paxos.Space) {
	switch l := &m.space.lag; {
	case before == nil || before.Full == after.Full || !m.cfg.Has(n):
	case after.Full && l.freedIntervals == 0:
		l.filled, l.intervals = n.Name, lagIntervals
	case before.Full && capacity.Stored(after) < capacity.Stored(before):
		*l = lag{freedIntervals: lagIntervals}
	}
}

// tickLag counts one interval.
func (m *Member) tickLag() {
	l := &m.space.lag
	l.freedIntervals = max(l.freedIntervals-1, 0)
	if l.intervals > 0 {
		l.intervals--
		m.RefreshOutlook()
	}
}

// hasRoomOnlyByLag reports whether the data of a member that has just become full would also fill
// the named node.
func (m *Member) hasRoomOnlyByLag(name string) bool {
	if m.space.lag.intervals == 0 {
		return false
	}
	s, filled := m.SpaceOf(name), m.SpaceOf(m.space.lag.filled)
	return s != nil && filled != nil && filled.Full && !capacity.HasRoomToReach(s, capacity.Stored(filled))
}
