package lockqueue

import "github.com/paxoskv/paxoskv/internal/paxos"

// contentionMarks has the keys that are known to have waiters on other nodes. It keeps them in two
// generations, so that they expire without a timer each.
type contentionMarks struct {
	young, old map[paxos.Key]struct{}
	// agedAt is when the young generation began, in milliseconds.
	agedAt int64
}

// add marks a key until age has dropped two generations.
func (m *contentionMarks) add(now int64, key paxos.Key) {
	if m.young == nil {
		m.young, m.agedAt = make(map[paxos.Key]struct{}), now
	}
	m.young[key] = struct{}{}
}

func (m *contentionMarks) remove(key paxos.Key) {
	delete(m.young, key)
	delete(m.old, key)
}

func (m *contentionMarks) has(key paxos.Key) bool {
	_, young := m.young[key]
	_, old := m.old[key]
	return young || old
}

func (m *contentionMarks) isEmpty() bool { return len(m.young)+len(m.old) == 0 }

// age drops the old generation once the young one has lasted for a period.
func (m *contentionMarks) age(now, period int64) {
	if now-m.agedAt >= period {
		m.young, m.old, m.agedAt = nil, m.young, now
	}
}
