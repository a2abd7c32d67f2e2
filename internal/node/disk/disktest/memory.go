// Package disktest provides an in-memory disk.Store for tests.
package disktest

import (
	"slices"
	"sync"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Memory is an in-memory data directory. It outlives the stores that are opened on it, so a test
// can restart a node.
type Memory struct {
	mu           sync.Mutex
	self         paxos.NodeID
	incarnation  uint64
	writes       []paxos.Write
	runs         []paxos.Run
	marks        paxos.SavedMarks
	capabilities []paxos.MemberCapabilities
	space        disk.Space
	open         *memoryStore
}

type memoryStore struct {
	disk        *Memory
	self        paxos.NodeID
	incarnation uint64
	runs        []paxos.Run
}

// Open starts a new incarnation, like disk.Open, and closes the previous store.
func (m *Memory) Open(name string, draw uint64) disk.Store {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.incarnation = max(draw, m.incarnation+1)
	if m.self.IsZero() {
		m.self = paxos.NodeID{Name: name, Incarnation: m.incarnation}
	}
	m.open = &memoryStore{m, m.self, m.incarnation, slices.Clone(m.runs[max(len(m.runs)-paxos.MaxRuns, 0):])}
	m.runs = append(m.runs, paxos.Run{Incarnation: m.incarnation})
	return m.open
}

func (s *memoryStore) Self() paxos.NodeID  { return s.self }
func (s *memoryStore) Incarnation() uint64 { return s.incarnation }
func (s *memoryStore) Runs() []paxos.Run   { return s.runs }

func (s *memoryStore) HadIntents() bool {
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	return slices.ContainsFunc(s.disk.writes, func(w paxos.Write) bool { return w.Record.HasIntent() })
}

func (s *memoryStore) Marks() paxos.SavedMarks {
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	return s.disk.marks
}

func (s *memoryStore) SaveMarks(saved paxos.SavedMarks) error {
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	if s.disk.open != s {
		return disk.ErrClosed
	}
	s.disk.marks = saved
	return nil
}

func (s *memoryStore) Capabilities() []paxos.MemberCapabilities {
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	return s.disk.capabilities
}

func (s *memoryStore) SaveCapabilities(all []paxos.MemberCapabilities) error {
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	if s.disk.open != s {
		return disk.ErrClosed
	}
	s.disk.capabilities = all
	return nil
}

func (s *memoryStore) Load(f func(paxos.Write)) error {
	s.disk.mu.Lock()
	ws := slices.Clone(s.disk.writes)
	s.disk.mu.Unlock()
	for _, w := range ws {
		f(w)
	}
	return nil
}

func (s *memoryStore) Append(ws []paxos.Write) error {
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	if s.disk.open != s {
		return disk.ErrClosed
	}
	for _, w := range ws {
		if w.Kind == paxos.WriteSelf {
			s.disk.self, s.disk.incarnation = *w.Self, w.Self.Incarnation
		} else {
			s.disk.writes = append(s.disk.writes, w)
		}
	}
	s.disk.runs[len(s.disk.runs)-1].Commits++
	return nil
}

func (s *memoryStore) ReadValues(refs []paxos.ValueRef) ([]paxos.Value, error) {
	s.disk.mu.Lock()
	writes, isOpen := s.disk.writes, s.disk.open == s
	s.disk.mu.Unlock()
	if !isOpen {
		return nil, disk.ErrClosed
	}
	return ReadValues(writes, refs), nil
}

// SetSpace sets what the stores return from Space. That is zero at first: an unknown volume.
func (m *Memory) SetSpace(space disk.Space) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.space = space
}

func (s *memoryStore) Space() disk.Space {
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	return s.disk.space
}

func (s *memoryStore) Close() error {
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	if s.disk.open == s {
		s.disk.open = nil
	}
	return nil
}
