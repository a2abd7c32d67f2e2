package bucket

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/status"
)

// StopPhase is the progress of a clean stop, as far as other nodes act on it. Package cleanstop
// runs the stop.
type StopPhase int32

// The phases.
const (
	// NotStopping: no clean stop has begun.
	NotStopping StopPhase = iota
	// Stopping: the node needs a quorum for its entities and its admitted requests.
	Stopping
	// HandingOver: the node waits for spares, and keeps the quorum until they vote.
	HandingOver
	// Finished: the node has no more work of its own.
	Finished
)

// stopState is the part of a Store that a clean stop shares with the node's interfaces.
type stopState struct {
	phase atomic.Int32
	// refusedAt is the time of the last NoteRefusal, by status.Monotonic.
	refusedAt atomic.Int64
	// listeners has the pids of NotifyStop as its keys.
	listeners sync.Map
	// shutdownHTTP is nil unless the node has an HTTP server of its own.
	shutdownHTTP atomic.Pointer[func(context.Context)]
}

// StopPhase returns the progress of the node's clean stop.
func (s *Store) StopPhase() StopPhase { return StopPhase(s.stop.phase.Load()) }

// SetStopPhase records the progress of the node's clean stop.
func (s *Store) SetStopPhase(p StopPhase) { s.stop.phase.Store(int32(p)) }

// NoteRefusal records that the gate has refused a request from a node. More may be in flight.
func (s *Store) NoteRefusal(from string) {
	if from != s.Name() {
		s.stop.refusedAt.Store(int64(status.Monotonic()))
	}
}

// LastRefusal returns when the gate last refused a request from another node, by
// status.Monotonic, or 0.
func (s *Store) LastRefusal() time.Duration { return time.Duration(s.stop.refusedAt.Load()) }

// SetHTTPShutdown sets the function with which a clean stop closes the node's HTTP server.
func (s *Store) SetHTTPShutdown(f func(context.Context)) { s.stop.shutdownHTTP.Store(&f) }

// ShutdownHTTP closes the node's HTTP server, if it has one, and returns when its clients have
// disconnected or ctx is done.
func (s *Store) ShutdownHTTP(ctx context.Context) {
	if f := s.stop.shutdownHTTP.Load(); f != nil {
		(*f)(ctx)
	}
}

// NotifyStop sends the atom stopping to a process as soon as this node refuses requests, unless
// CancelNotifyStop is called first.
func (s *Store) NotifyStop(pid etf.Pid) {
	s.stop.listeners.Store(pid, nil)
	if s.Gate.Err() != nil {
		s.AnnounceStop()
	}
}

// CancelNotifyStop is the reverse of NotifyStop.
func (s *Store) CancelNotifyStop(pid etf.Pid) { s.stop.listeners.Delete(pid) }

// AnnounceStop notifies each process of NotifyStop once. One that misses the message learns of the
// stop from its next request.
func (s *Store) AnnounceStop() {
	for pid := range s.stop.listeners.Range {
		if _, isFirst := s.stop.listeners.LoadAndDelete(pid); isFirst {
			s.Driver.Deliver(pid.(etf.Pid), etf.Atom("stopping"), 0)
		}
	}
}
