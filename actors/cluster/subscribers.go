package cluster

import (
	"context"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/bucket"
)

// subscribers are the processes that are notified when the quorum is reached or lost.
type subscribers struct {
	store *bucket.Store
	// quorum is the state that was last sent to them.
	quorum   bool
	monitors map[etf.Pid]etf.Ref
}

// refresh notifies all subscribers if the store's quorum differs from the state that they last received.
func (s *subscribers) refresh() { s.setQuorum(s.store.Quorum()) }

func (s *subscribers) setQuorum(quorum bool) {
	if quorum == s.quorum {
		return
	}
	s.quorum = quorum
	for pid := range s.monitors {
		s.notify(pid)
	}
}

func (s *subscribers) notify(pid etf.Pid) {
	message := etf.Atom("quorum_lost")
	if s.quorum {
		message = "quorum_reached"
	}
	s.store.Send(string(pid.Node), pid, message)
}

// add subscribes pid, monitors it from p, and sends it the current state.
func (s *subscribers) add(p gen.Process, pid etf.Pid) {
	s.refresh()
	if _, known := s.monitors[pid]; !known {
		s.monitors[pid] = p.MonitorProcess(pid)
	}
	s.notify(pid)
}

// remove unsubscribes pid.
func (s *subscribers) remove(p gen.Process, pid etf.Pid) {
	if monitor, known := s.monitors[pid]; known {
		p.DemonitorProcess(monitor)
		delete(s.monitors, pid)
	}
}

// notifyAfterExit takes over the subscribers of a service that has exited, and sends quorum_lost if the store stops
// before another service attaches.
func (s subscribers) notifyAfterExit() {
	if bucket.Await(context.Background(), func() *bucket.Store { return s.store }, func(on *bucket.Store) bool { return on.Attached() }) != nil {
		s.setQuorum(false)
	}
}
