package disktest

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// DamageValues damages the long values of the keys that match, and returns their number. Reads and
// later starts find the damage.
func (m *Memory) DamageValues(matches func(paxos.Key) bool) (count int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.writes = slices.Clone(m.writes) // a read may be using them
	damaged := make(map[paxos.Key]bool)
	for i := range m.writes {
		r := &m.writes[i].Record
		if paxos.NeedsStub(r.Key, r.Held.Entry, paxos.MaxInlineBytes) && matches(r.Key) {
			r.Held.Entry, damaged[r.Key] = r.Held.Entry.AsLost(), true
		}
	}
	return len(damaged)
}
