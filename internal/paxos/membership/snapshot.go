package membership

import (
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
)

// MemberSnapshot is the state of a member without that of its peers, for the model checker.
type MemberSnapshot struct {
	paxos.MemberState
	// Need is the number of sources that the running merge requires. Read are those that it has
	// read completely, sorted.
	Need int
	Read []paxos.NodeID
	// Sightings are the provisional votes that the sources have reported.
	Sightings acceptor.Sightings

	merge *merge
}

// Snapshot returns a copy of the member's state.
func (m *Member) Snapshot() MemberSnapshot {
	s := MemberSnapshot{MemberState: m.State()}
	if m.merge != nil {
		s.merge = m.merge.clone()
		s.Need, s.Sightings = m.merge.need, s.merge.sightings
		for _, src := range m.merge.sources {
			if src.done() {
				s.Read = append(s.Read, src.node)
			}
		}
		slices.SortFunc(s.Read, paxos.NodeID.Compare)
	}
	return s
}

// Restore sets the member's state to s.
func (m *Member) Restore(s MemberSnapshot) {
	m.Load(s.MemberState)
	if s.merge != nil {
		m.merge = s.merge.clone()
	}
}

func (g *merge) clone() *merge {
	c := *g
	c.sources, c.sightings = nil, maps.Clone(g.sightings)
	for _, s := range g.sources {
		d := *s
		d.streams = slices.Clone(s.streams)
		c.sources = append(c.sources, &d)
	}
	return &c
}
