package drivertest

import (
	"context"
	"errors"
	"sync"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/node/peers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Links is a transport whose connections the test sets.
type Links struct {
	peers.Bare
	mu    sync.Mutex
	lives map[string]life
	dials []string
	// OnDial is called for each attempt to connect; if it is nil, the attempt fails.
	OnDial func(ctx context.Context, name string) error
}

type life struct {
	creation uint32
	serial   uint64
}

// Features reports that Link and Dial work.
func (l *Links) Features() peers.Features { return peers.Features{Links: true, RawTerms: true} }

// Link is the creation of a node and the serial of the connection.
func (l *Links) Link(name string) (creation uint32, serial uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lives[name].creation, l.lives[name].serial
}

// Dial records the attempt and calls OnDial.
func (l *Links) Dial(ctx context.Context, name string) error {
	l.mu.Lock()
	l.dials = append(l.dials, name)
	l.mu.Unlock()
	if l.OnDial == nil {
		return errors.New("down")
	}
	return l.OnDial(ctx, name)
}

// Dials are the names of the nodes that were dialled.
func (l *Links) Dials() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dials
}

// Set sets what Link returns.
func (l *Links) Set(name string, creation uint32, serial uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lives == nil {
		l.lives = make(map[string]life)
	}
	l.lives[name] = life{creation, serial}
}

// Monitor records its calls.
type Monitor struct {
	mu  sync.Mutex
	ups []string
	// Asked are the nodes of each call of Connected, and Votes what they answer, in order.
	Asked [][]string
	Votes []bool
	// Dead makes Alive report that remote processes have exited.
	Dead bool
}

// Watch does nothing.
func (m *Monitor) Watch([]paxos.MonitorChange) {}

// Up records the name.
func (m *Monitor) Up(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ups = append(m.ups, name)
}

// Ups are the names that Up got.
func (m *Monitor) Ups() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.ups
}

// Alive answers at once.
func (m *Monitor) Alive(_ etf.Pid, answer func(bool)) { answer(!m.Dead) }

// Connected answers with the Votes at once.
func (m *Monitor) Connected(nodes []string, _ string, _ uint32, answer func(bool)) {
	m.Asked = append(m.Asked, nodes)
	for _, yes := range m.Votes {
		answer(yes)
	}
}

// End stops the process and reports its exit immediately.
func (m *Monitor) End(_ etf.Pid, end, done func()) {
	end()
	done()
}

// Ended does nothing.
func (m *Monitor) Ended(etf.Pid) {}

// Free answers for all nodes at once.
func (m *Monitor) Free(nodes []string, _ etf.Pid, free func()) {
	for range nodes {
		free()
	}
}
