// Package stopstate has the state that a clean stop shares with the node's interfaces and hosts.
// Package cleanstop runs the stop.
package stopstate

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// Phase is the progress of a clean stop, as far as other nodes act on it.
type Phase int32

// The phases.
const (
	// NotStopping: no clean stop has begun.
	NotStopping Phase = iota
	// Stopping: the node needs a quorum for its entities and its admitted requests.
	Stopping
	// HandingOver: the node waits for spares, and keeps the quorum until they vote.
	HandingOver
	// Finished: the node has no more work of its own.
	Finished
)

// Node is what a State needs of the driver.
type Node interface {
	Name() string
	Deliver(to etf.Pid, term etf.Term, bytes int) <-chan error
	// Ended returns a channel that is closed when the store has stopped.
	Ended() <-chan struct{}
}

// State is the state of one node's clean stop.
type State struct {
	node   Node
	gate   *Gate
	drains drains
	phase  atomic.Int32
	// refusedAt is the time of the last NoteRefusal, by status.Monotonic.
	refusedAt atomic.Int64
	// listeners has the pids of Notify as its keys.
	listeners sync.Map
	// shutdownHTTP is nil unless the node has an HTTP server of its own.
	shutdownHTTP atomic.Pointer[func(context.Context)]
}

// New returns the state of a running node, whose requests pass through gate.
func New(node Node, gate *Gate) *State { return &State{node: node, gate: gate} }

// Phase returns the progress of the node's clean stop.
func (s *State) Phase() Phase { return Phase(s.phase.Load()) }

// SetPhase records the progress of the node's clean stop.
func (s *State) SetPhase(p Phase) { s.phase.Store(int32(p)) }

// NoteRefusal records that the gate has refused a request from a node. More may be in flight.
func (s *State) NoteRefusal(from string) {
	if from != s.node.Name() {
		s.refusedAt.Store(int64(status.Monotonic()))
	}
}

// LastRefusal returns when the gate last refused a request from another node, by
// status.Monotonic, or 0.
func (s *State) LastRefusal() time.Duration { return time.Duration(s.refusedAt.Load()) }

// SetHTTPShutdown sets the function with which a clean stop closes the node's HTTP server.
func (s *State) SetHTTPShutdown(f func(context.Context)) { s.shutdownHTTP.Store(&f) }

// ShutdownHTTP closes the node's HTTP server, if it has one, and returns when its clients have
// disconnected or ctx is done.
func (s *State) ShutdownHTTP(ctx context.Context) {
	if f := s.shutdownHTTP.Load(); f != nil {
		(*f)(ctx)
	}
}

// Notify sends the atom stopping to a process as soon as this node refuses requests, unless
// CancelNotify is called first.
func (s *State) Notify(pid etf.Pid) {
	s.listeners.Store(pid, nil)
	if s.gate.Err() != nil {
		s.Announce()
	}
}

// CancelNotify is the reverse of Notify.
func (s *State) CancelNotify(pid etf.Pid) { s.listeners.Delete(pid) }

// Announce notifies each process of Notify once. One that misses the message learns of the
// stop from its next request.
func (s *State) Announce() {
	for pid := range s.listeners.Range {
		if _, isFirst := s.listeners.LoadAndDelete(pid); isFirst {
			s.node.Deliver(pid.(etf.Pid), etf.Atom("stopping"), 0)
		}
	}
}
