package dist

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/shake"
)

// peerTable holds the connection, handshakes and dial requests of every node name. One mutex
// serializes all changes, so concurrent handshakes with a peer never produce two connections.
type peerTable struct {
	mu      sync.Mutex
	entries map[string]*peerState
	changed chan struct{} // closed on the next change; nil if there is no waiter

	subscribers []*Subscription
}

// peerState is the table's entry for one node name. connection is set from the end of the handshake
// until ergo has removed the connection.
type peerState struct {
	connection *connection
	dialing    context.CancelCauseFunc // cancels the outbound handshake, once it sends its name
	inbound    int                     // inbound handshakes in flight

	wanted         bool               // Connect was called: maintain a connection
	allowed        bool               // Allow was called: dial on demand
	dialBlocked    bool               // Disconnect was called: only Connect and Allow may dial
	dialer         context.CancelFunc // cancels the dialer goroutine; nil if none is running
	dialerStopping bool               // the dialer was canceled and has not exited yet
	address        string             // static address, which bypasses EPMD
	cookie         int                // index of the cookie to dial with
	alias          string             // the node's real name, if this entry is for an alias
	aliasAddress   string             // the address at which the node was found under an alias
	failed         error              // error of the last outbound attempt; nil after a success
}

// empty reports whether the entry can be deleted.
func (s *peerState) empty() bool {
	return s.connection == nil && s.dialing == nil && s.inbound == 0 && !s.wanted && !s.allowed && !s.dialBlocked && s.dialer == nil &&
		s.address == "" && s.alias == ""
}

// isUp reports whether ergo has registered the connection, and it is open.
func (s *peerState) isUp() bool {
	return s.connection != nil && s.connection.up && !s.connection.isClosed()
}

func (t *peerTable) isUp(name string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.entries[name]
	return s != nil && s.isUp()
}

// change applies f to a name's entry under the mutex and wakes all waiters. It creates the entry if
// necessary, and deletes it if f leaves it empty.
func (t *peerTable) change(name string, f func(*peerState)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := cmp.Or(t.entries[name], new(peerState))
	f(s)
	if s.empty() {
		delete(t.entries, name)
	} else {
		t.entries[name] = s
	}
	if t.changed != nil {
		close(t.changed)
		t.changed = nil
	}
}

// wait blocks until f returns true for a name's entry, or ctx is done.
func (t *peerTable) wait(ctx context.Context, name string, f func(*peerState) bool) error {
	for {
		t.mu.Lock()
		done := f(cmp.Or(t.entries[name], new(peerState)))
		t.changed = cmp.Or(t.changed, make(chan struct{}))
		changed := t.changed
		t.mu.Unlock()
		if done {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// beginInbound registers an inbound handshake and returns the status to send.
func (t *peerTable) beginInbound(own string, peer shake.Name) (status shake.Status) {
	t.change(peer.Name, func(s *peerState) {
		s.inbound++
		status = shake.Situation{Own: own, Peer: peer.Name, Up: s.connection != nil, Dialing: s.dialing != nil,
			Starts: peer.Start != shake.Start{}, Ergo: peer.IsErgo()}.Answer()
	})
	return status
}

// endInbound unregisters an inbound handshake, whatever its outcome.
func (t *peerTable) endInbound(peer string) {
	t.change(peer, func(s *peerState) { s.inbound-- })
}

// inboundGrace is how long an outbound handshake waits for an inbound one from the same peer.
const inboundGrace = 500 * time.Millisecond

// beginOutbound registers an outbound handshake, or returns ErrCrossed if the peer is connected. It
// first waits for an inbound handshake from the peer, but only for inboundGrace, because that peer
// is not authenticated yet.
func (t *peerTable) beginOutbound(ctx context.Context, peer string, cancel context.CancelCauseFunc) error {
	brief, done := context.WithTimeout(ctx, inboundGrace)
	defer done()
	t.wait(brief, peer, func(s *peerState) bool { return s.inbound == 0 || s.connection != nil })
	err := ErrCrossed
	t.change(peer, func(s *peerState) {
		if s.connection == nil && ctx.Err() == nil {
			s.dialing, err = cancel, nil
		}
	})
	return err
}

// endOutbound unregisters an outbound handshake.
func (t *peerTable) endOutbound(peer string) {
	t.change(peer, func(s *peerState) { s.dialing = nil })
}

// install makes c the connection for its peer's name, unless an existing connection wins. A losing
// connection is closed first, and install waits until it is gone: ergo must report the old
// connection down before it sees the new one.
func (t *peerTable) install(ctx context.Context, own string, c *connection, answer shake.Status) error {
	situation := shake.Situation{Own: own, Peer: c.peer.Name}
	for {
		if err := t.wait(ctx, c.peer.Name, func(s *peerState) bool { return !c.followsOutbound(s) }); err != nil {
			return err
		}
		var old *connection
		early := false
		t.change(c.peer.Name, func(s *peerState) {
			if old, early = s.connection, c.followsOutbound(s); old == nil && !early {
				s.connection, s.failed, s.alias = c, nil, ""
				if s.dialing != nil && !c.peer.Dialed {
					s.dialing(ErrCrossed)
				}
			}
		})
		if early {
			continue
		}
		if old == nil {
			return nil
		}
		switch {
		case old.isClosed():
		case old.peer.Creation != c.peer.Creation:
			if err := c.resolveNameConflict(ctx, old); err != nil {
				return err
			}
		case c.isErgoPeer:
			if err := c.resolveRedial(ctx, old); err != nil {
				return err
			}
		case !situation.Yields(answer, c.peer.Dialed, old.peer.Dialed):
			return ErrCrossed
		}
		old.close(ErrReplaced)
		select {
		case <-old.gone:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// release frees the name of a connection that ergo has removed, and publishes the Down event.
func (t *peerTable) release(c *connection) {
	t.change(c.peer.Name, func(s *peerState) {
		if s.connection != c {
			return
		}
		s.connection = nil
		if c.up {
			t.publish(Event{Peer: c.peer, Reason: context.Cause(c.ctx)})
		}
	})
}

// connections returns a snapshot of all connections.
func (t *peerTable) connections() []*connection {
	t.mu.Lock()
	defer t.mu.Unlock()
	out := make([]*connection, 0, len(t.entries))
	for _, s := range t.entries {
		if s.connection != nil {
			out = append(out, s.connection)
		}
	}
	return out
}

// get returns a copy of a name's entry, or the zero value.
func (t *peerTable) get(name string) peerState {
	t.mu.Lock()
	defer t.mu.Unlock()
	return *cmp.Or(t.entries[name], new(peerState))
}

// connection returns the connection to a node, or nil.
func (t *peerTable) connection(name string) *connection { return t.get(name).connection }
