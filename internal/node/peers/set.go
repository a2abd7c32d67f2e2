package peers

import (
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

// LocalNode is the part of an ergo node that a Set uses.
type LocalNode interface {
	IsAlive() bool
	// Nodes returns the names of the connected nodes.
	Nodes() []string
}

// Config holds the dependencies of a Set. Those that change while the node runs are functions,
// which must not block.
type Config struct {
	// Name is the name of Node.
	Name string
	Node LocalNode
	// Service returns the process that sends this node's terms, or nil before the first one starts.
	Service func() gen.Process
	// ServiceName is the registered name of that process on every node.
	ServiceName string
	// OutboxLimit returns how many bytes may wait in each queue of a peer.
	OutboxLimit func() int
	Logger      func() *slog.Logger
	Stats       *status.Stats
}

// Connection identifies one connection to one incarnation of a node. It is zero if the transport
// lacks Features.Links.
type Connection struct {
	// Creation is the Erlang creation of the node.
	Creation uint32
	// Serial changes when the node reconnects.
	Serial uint64
}

// Set is the set of connected peers. It is safe for concurrent use, except where a method states
// otherwise.
type Set struct {
	config Config
	// outboxes is a copy-on-write index of the links' outboxes, so that senders do not take mu.
	outboxes atomic.Pointer[outboxIndex]

	mu        sync.RWMutex
	links     map[string]*link
	transport Transport
}

// outboxIndex is an immutable snapshot of the outboxes.
type outboxIndex struct {
	byPeer map[string]*outbox
	all    []*outbox
}

// NewSet returns an empty Set with the transport Bare.
func NewSet(c Config) *Set {
	s := &Set{config: c, links: make(map[string]*link), transport: Bare{}}
	s.publishOutboxes()
	return s
}

// SetTransport sets the transport. Call it before the first Sync.
func (s *Set) SetTransport(t Transport) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.transport = t
}

// Transport returns the network stack of the node.
func (s *Set) Transport() Transport {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.transport
}

// Sync updates the set from the node's current connections. A peer keeps its queues if it
// reconnects, and gets empty ones if it restarts, or if a send on its previous connection may still
// block. Sync returns the peers with a new connection, and whether the set has changed.
func (s *Set) Sync() (connected []string, changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	current := s.readConnections() // under the lock, so that of two calls the later one applies the later state
	blocks := s.transport.Features().Blocks
	for name, l := range s.links {
		if c, ok := current[name]; !ok || c.Creation != l.connection.Creation || blocks && c != l.connection {
			l.close()
			delete(s.links, name)
			changed = true
		}
	}
	for name, c := range current {
		l := s.links[name]
		if l == nil {
			l = newLink(s, name, s.transport.IsErgo(name))
			s.links[name] = l
		} else if l.connection == c {
			continue
		}
		l.connection = c
		l.outbox.open(s.writerFor(l))
		connected, changed = append(connected, name), true
	}
	if changed {
		s.publishOutboxes()
	}
	return connected, changed
}

// readConnections returns the connections of the node. It is called with mu held.
func (s *Set) readConnections() map[string]Connection {
	current := make(map[string]Connection)
	hasLinks := s.transport.Features().Links
	for _, name := range s.config.Node.Nodes() {
		creation, serial := s.transport.Link(name)
		closing := hasLinks && serial == 0       // ergo lists a node for a moment after its connection has ended
		if !closing && s.config.Node.IsAlive() { // nothing would close a link that is created after Close
			current[name] = Connection{creation, serial}
		}
	}
	return current
}

// writerFor returns the frame writer for the current connection of a link. It is called with mu
// held.
func (s *Set) writerFor(l *link) frameWriter {
	if t := s.transport; t.Features().Frames && !l.isErgo {
		return frameWriter{write: t.FrameWriter(l.peer), queued: func() int { return t.Queued(l.peer) }}
	}
	return frameWriter{write: func(frame []byte) error {
		to, payload := gen.ProcessID{Name: s.config.ServiceName, Node: l.peer}, slices.Clone(frame[dist.FrameHead:])
		if !l.push(delivery{to: to, term: payload}, len(payload)) {
			return status.ErrBusy
		}
		return nil
	}}
}

// publishOutboxes replaces the index of the outboxes. It is called with mu held.
func (s *Set) publishOutboxes() {
	index := &outboxIndex{byPeer: make(map[string]*outbox, len(s.links))}
	for name, l := range s.links {
		index.byPeer[name], index.all = l.outbox, append(index.all, l.outbox)
	}
	s.outboxes.Store(index)
}

// Close drops all peers and their queued messages, and ends their goroutines. Call it after the
// node has stopped.
func (s *Set) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.links {
		l.close()
	}
	clear(s.links)
	s.publishOutboxes()
}

// Has reports whether a peer was connected at the last Sync. It takes no lock.
func (s *Set) Has(peer string) bool { return s.outboxes.Load().byPeer[peer] != nil }

// KeepsOrder reports whether signals to a peer arrive in the order in which they were sent.
func (s *Set) KeepsOrder(peer string) bool {
	l := s.linkTo(peer)
	return l == nil || !l.isErgo
}

// Connections returns a copy of the connections as of the last Sync, by peer.
func (s *Set) Connections() map[string]Connection {
	s.mu.RLock()
	defer s.mu.RUnlock()
	connections := make(map[string]Connection, len(s.links))
	for name, l := range s.links {
		connections[name] = l.connection
	}
	return connections
}

// QueuedBytes returns the approximate size of the messages and terms that wait for each peer.
func (s *Set) QueuedBytes() map[string]int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	queued := make(map[string]int, len(s.links))
	for name, l := range s.links {
		queued[name] = l.queuedBytes() + l.outbox.queuedBytes()
	}
	return queued
}

// HasQueuedTerms reports whether a term for a process has yet to be passed to the transport.
func (s *Set) HasQueuedTerms() bool {
	for peer := range s.Connections() {
		if l := s.linkTo(peer); l != nil && l.queuedBytes() > 0 {
			return true
		}
	}
	return false
}

// RecordBadFrame records that a frame from a peer could not be decoded, and reports whether it is
// the first since the peer joined the set. For a peer that is not in the set it always reports
// true.
func (s *Set) RecordBadFrame(peer string) (first bool) {
	l := s.linkTo(peer)
	return l == nil || !l.sentBadFrame.Swap(true)
}

// linkTo returns the link to a peer, or nil.
func (s *Set) linkTo(peer string) *link {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.links[peer]
}
