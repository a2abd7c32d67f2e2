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

// lag is the state of the wait.
type lag struct {
	// filled is the name of the member that has become full last, while intervals remain.
	filled    string
	intervals int
}

// onFilled records that a node has become full.
func (m *Member) onFilled(n paxos.NodeID) {
	if m.cfg.Has(n) {
		m.space.lag = lag{filled: n.Name, intervals: lagIntervals}
	}
}

// tickLag counts one interval.
func (m *Member) tickLag() {
	if l := &m.space.lag; l.intervals > 0 {
		l.intervals--
		m.RefreshHeadroom()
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
