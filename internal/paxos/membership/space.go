package membership

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// Nodes with paxos.CapSpace announce their paxos.Space on connecting, after each large change, and
// with each Hello that was requested. While a member is nearly full, a lost announcement matters.
// So the member repeats it, and the nodes that know it as nearly full request it.

const (
	// minAnnouncedBytes is the smallest change of the stored bytes that is announced for its own
	// sake.
	minAnnouncedBytes = 16 << 10
	// limitRepeats is how often a member repeats the announcement of new limits. If that were lost,
	// the former ones would refuse long writes permanently.
	limitRepeats = 3
)

// space is the state of this node's capacity.
type space struct {
	meter capacity.Meter
	// serial is that of the last announcement.
	serial uint64
	// repeats is how many of limitRepeats remain.
	repeats int
	// last is the space that all peers were last sent, and announced its outlook.
	last      paxos.Space
	announced capacity.Outlook
	// quorum is the result of Outlook.
	quorum capacity.Outlook
	lag    lag
}

// Meter returns the meter of this node. The caller must not change it.
func (m *Member) Meter() *capacity.Meter { return &m.space.meter }

// SetLimits records a measurement of this node's disk and memory.
func (m *Member) SetLimits(l capacity.Limits, out *paxos.Output) {
	m.space.meter.SetLimits(l)
	if m.isSpaceOutdated() {
		m.space.repeats = limitRepeats
		m.AnnounceSpace(out)
	}
}

// SetUsage records the usage of the acceptor, and reports whether AnnounceSpace must be called.
func (m *Member) SetUsage(u *capacity.Usage) (isOutdated bool) {
	return m.space.meter.SetUsage(u) && m.isSpaceOutdated()
}

func (m *Member) isSpaceOutdated() bool {
	own, announced := m.ownOutlook(), &m.space.announced
	return own.Now.Differs(announced.Now) || own.Expected.Differs(announced.Expected) ||
		own.AwaitsCollection != announced.AwaitsCollection
}

// ownOutlook returns the room of this node.
func (m *Member) ownOutlook() capacity.Outlook {
	o := m.space.meter.Outlook()
	o.AwaitsCollection = o.AwaitsCollection && m.canVacate()
	return o
}

// AnnounceSpace sends this node's space to all peers.
func (m *Member) AnnounceSpace(out *paxos.Output) {
	own := m.space.meter.Space()
	m.followLag(m.self, &m.space.last, own)
	m.space.last, m.space.announced = *own, m.ownOutlook()
	for _, name := range m.names {
		m.sendSpace(name, m.space.announced, out)
	}
	m.RefreshOutlook()
}

// repeatSpace announces the space of a member that is nearly full, has new limits, or whose data
// has changed by a sixteenth. Spares compare that size with their limits.
func (m *Member) repeatSpace(out *paxos.Output) {
	own, stored := m.space.meter.Space(), capacity.Stored(&m.space.last)
	change := capacity.Stored(own) - stored
	hasChanged := m.space.repeats > 0 || max(change, -change) > max(stored/16, minAnnouncedBytes)
	m.space.repeats = max(m.space.repeats-1, 0)
	if m.cfg.Has(m.self) && (capacity.IsNearlyFull(own) || hasChanged) {
		m.AnnounceSpace(out)
	}
}

// sendSpace sends this node's space and its outlook own to a peer that can decode them.
func (m *Member) sendSpace(name string, own capacity.Outlook, out *paxos.Output) {
	if m.Supports(name, paxos.CapSpace) != paxos.IsSupported {
		return
	}
	m.space.serial++
	s := *m.space.meter.Space()
	s.Incarnation, s.Serial = m.incarnation.Incarnation, m.space.serial
	if own.Expected != own.Now && m.Supports(name, paxos.CapVacate) == paxos.IsSupported {
		m.send(paxos.NodeID{Name: name}, paxos.Forecast{Space: s, Room: own.Expected, AwaitsCollection: own.AwaitsCollection}, out)
	} else {
		m.send(paxos.NodeID{Name: name}, s, out)
	}
}

// OnSpace records the space of a peer's current incarnation, unless a later one is known.
func (m *Member) OnSpace(from paxos.NodeID, f paxos.Forecast) {
	p, s := m.peers[from.Name], &f.Space
	if p == nil || p.hello.Incarnation != s.Incarnation {
		return
	}
	if known := m.SpaceOf(from.Name); known == nil || known.Serial < s.Serial {
		m.followLag(p.id, known, s)
		p.forecast = &f
		m.recordStorage(p, from, storageFor(s.Persistent))
		m.RefreshOutlook()
	}
}

// SpaceOf returns the space of this node or of a directly connected one, or nil if it is unknown.
// The caller must not modify it.
func (m *Member) SpaceOf(name string) *paxos.Space {
	if name == m.self.Name {
		return m.space.meter.Space()
	}
	if p := m.peers[name]; p != nil && p.connected && p.forecast != nil && p.forecast.Space.Incarnation == p.hello.Incarnation {
		return &p.forecast.Space
	}
	return nil
}

// awaitsSpace reports whether a connected node has yet to announce its space.
func (m *Member) awaitsSpace(n paxos.NodeID) bool {
	return m.SpaceOf(n.Name) == nil && m.Supports(n.Name, paxos.CapSpace) == paxos.IsSupported
}

// pollsSpace reports whether a lost announcement of a peer could block writes, or its seat.
func (m *Member) pollsSpace(n paxos.NodeID) bool {
	switch s := m.SpaceOf(n.Name); {
	case s == nil:
		return m.awaitsSpace(n)
	case m.cfg.Has(n):
		return capacity.IsNearlyFull(s)
	}
	return m.cfg.Has(m.self) && len(m.Up()) < m.cfg.Size && m.lacksRoom(n)
}

// Outlook returns what a quorum of the reachable members can still store. The member keeps the
// result current, and the caller must not modify it.
func (m *Member) Outlook() *capacity.Outlook { return &m.space.quorum }

// RefreshOutlook updates the result of Outlook. Call it whenever the voters may have changed.
func (m *Member) RefreshOutlook() {
	now, expected := make([]capacity.Headroom, 0, 8), make([]capacity.Headroom, 0, 8)
	awaitsCollection := false
	for _, seat := range m.cfg.Seats {
		if n := seat.Node; m.votes(n) || m.findRelay(n, "", nil) != "" {
			o := m.outlookOf(n.Name)
			if m.hasRoomOnlyByLag(n.Name) {
				o.Now[paxos.ClassData] = 0
			}
			now, expected = append(now, o.Now), append(expected, o.Expected)
			awaitsCollection = awaitsCollection || o.AwaitsCollection
		}
	}
	quorum := m.cfg.Quorum()
	m.space.quorum = capacity.Outlook{Now: capacity.OfQuorum(now, quorum), Expected: capacity.OfQuorum(expected, quorum),
		AwaitsCollection: awaitsCollection}
}

// outlookOf returns the room of a node. One that has announced none counts as having room.
func (m *Member) outlookOf(name string) capacity.Outlook {
	if name == m.self.Name {
		return m.ownOutlook()
	}
	if m.SpaceOf(name) == nil {
		return capacity.AmpleOutlook
	}
	f := m.peers[name].forecast
	o := capacity.Outlook{Now: capacity.HeadroomOf(&f.Space), Expected: f.Room, AwaitsCollection: f.AwaitsCollection}
	if m.Supports(name, paxos.CapRestore) != paxos.IsSupported { // the tree of release 0.6 needs the room of data
		o.Now[paxos.ClassRestore], o.Expected[paxos.ClassRestore] = 0, 0
	}
	return o
}

// Stores reports whether this member has room for a change, or has to vote for it regardless.
func (m *Member) Stores(c capacity.Change) bool {
	othersSuffice := m.isQuorum(func(n paxos.NodeID) bool {
		s := m.SpaceOf(n.Name)
		return n != m.self && m.votes(n) && (s == nil || capacity.HeadroomOf(s)[paxos.ClassData] >= max(c.Growth(), 1))
	})
	return m.space.meter.Stores(c, !othersSuffice)
}
