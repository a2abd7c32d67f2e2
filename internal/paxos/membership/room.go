package membership

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// A node without room for the data gets no seat, and copies no more than it can store.

// largestMember returns the space of the member with the most data, or nil if none is known.
func (m *Member) largestMember() (largest *paxos.Space) {
	for _, seat := range m.cfg.Seats {
		if s := m.SpaceOf(seat.Node.Name); s != nil && (largest == nil || capacity.Stored(s) > capacity.Stored(largest)) {
			largest = s
		}
	}
	return largest
}

// Shortage returns a resource of which a node is known to have too little for the members' data.
func (m *Member) Shortage(n paxos.NodeID) (_ paxos.Resource, lacks bool) {
	s, data := m.SpaceOf(n.Name), m.largestMember()
	if s == nil || data == nil || m.cfg.Has(n) && capacity.Stored(s) >= capacity.Stored(data) {
		return 0, false
	}
	return capacity.Lacks(s, data)
}

func (m *Member) lacksRoom(n paxos.NodeID) bool {
	_, lacks := m.Shortage(n)
	return lacks
}

// mayCopy reports whether this spare is known to have room for the data, or cannot find out.
func (m *Member) mayCopy() bool {
	return !m.lacksRoom(m.self) && !slices.ContainsFunc(m.Up(), m.awaitsSpace)
}

// refuseForRoom returns a refusal if a resize needs nodes that have no room for the data, or "".
// Every member has to merge, and a spare is needed if its seat would stay vacant without it.
func (m *Member) refuseForRoom() string {
	needsSpares := m.resize.remaining > 0 && len(m.Up())+len(m.spares()) < m.resize.target
	var short []string
	for _, n := range m.Nodes() {
		isNeeded := m.cfg.Has(n) || needsSpares && m.present(n) && m.roleOf(n) != paxos.Seatless
		if resource, lacks := m.Shortage(n); lacks && isNeeded {
			short = append(short, fmt.Sprintf("%s (%s)", n.Name, resource))
		}
	}
	if len(short) == 0 {
		return ""
	}
	return fmt.Sprintf("there is no room for the %d bytes of data on %s: raise that limit or delete keys, then retry",
		capacity.Stored(m.largestMember()), list(short))
}

// hasRoomForReply reports whether the pass may store the entries of a reply. Two kinds of passes
// use the whole margin and ignore the quota: a merge, because the member cannot vote before it has
// ended, and the copy from a full member whose data fits, because that member uses its margin too.
func (m *Member) hasRoomForReply(reply paxos.Body) bool {
	fetched, _ := reply.(paxos.Fetched)
	var growth int64
	for _, held := range fetched.Held {
		if held.Entry.Live() {
			growth += capacity.Footprint("", held.Entry)
		}
	}
	meter := m.Meter()
	return growth == 0 || meter.CanCopy(growth) || (m.merge != nil || m.fitsFullMember()) && meter.CanSurvive(growth)
}

// fitsFullMember reports whether another member is full, and this node has room for the data of
// every member.
func (m *Member) fitsFullMember() (isOtherFull bool) {
	for _, seat := range m.cfg.Seats {
		if s := m.SpaceOf(seat.Node.Name); s != nil && seat.Node.Name != m.self.Name {
			if _, lacks := capacity.Lacks(m.Meter().Space(), s); lacks {
				return false
			}
			isOtherFull = isOtherFull || s.Full
		}
	}
	return isOtherFull
}

// OnDeclined records that the acceptor has ignored an entry for lack of room. A repair must not
// complete then, because it assumes that the member stores the entries that it settles.
func (m *Member) OnDeclined() {
	m.replication.isCurrent = false
	if m.replication.pass != nil && m.merge == nil {
		m.postponePass()
	}
}

// postponePass abandons the running pass for lack of room. The next one keeps what it has copied.
func (m *Member) postponePass() {
	r := &m.replication
	r.restart()
	r.dueAt = r.began + r.elapsed + minPassInterval*m.timing.HelloInterval
}
