package dist

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/shake"
)

// peerTable holds the connection, handshakes and dial requests of every node name. One mutex serializes all
// changes, so concurrent handshakes with a peer never produce two connections.
type table struct {
	mu      sync.Mutex
	slots   map[string]*slot
	changed chan struct{} // closed on the next change; nil if there is no waiter

	subscribers []*Subscription
}

// peerState is the table's entry for one node name. connection is set from the end of the handshake until
// ergo has removed the connection.
type slot struct {
	link    *link
	dialing context.CancelCauseFunc // cancels the outbound handshake, once it sends its name
	inbound int                     // inbound handshakes in flight

	wanted  bool               // Connect was called: maintain a connection
	allowed bool               // Allow was called: dial on demand
	parted  bool               // Disconnect was called: only Connect and Allow may dial
	dialer  context.CancelFunc // cancels the dialer goroutine; nil if none is running
	ending  bool               // the dialer was canceled and has not exited yet
	address string             // static address, which bypasses EPMD
	cookie  int                // index of the cookie to dial with
	alias   string             // the node's real name, if this entry is for an alias
	found   string             // the address at which the node was found under an alias
	failed  error              // error of the last outbound attempt; nil after a success
}

// empty reports whether the entry can be deleted.
func (s *slot) empty() bool {
	return s.link == nil && s.dialing == nil && s.inbound == 0 && !s.wanted && !s.allowed && !s.parted && s.dialer == nil &&
		s.address == ""
}

// change applies f to a name's entry under the mutex and wakes all waiters. It creates the entry if
// necessary, and deletes it if f leaves it empty.
func (t *table) change(name string, f func(*slot)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := cmp.Or(t.slots[name], new(slot))
	if f(s); s.empty() {
		delete(t.slots, name)
	} else {
		t.slots[name] = s
	}
	if t.changed != nil {
		close(t.changed)
		t.changed = nil
	}
}

// wait blocks until f returns true for a name's entry, or ctx is done.
func (t *table) wait(ctx context.Context, name string, f func(*slot) bool) error {
	for {
		t.mu.Lock()
		done := f(cmp.Or(t.slots[name], new(slot)))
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
func (t *table) open(own string, peer shake.Name) (status shake.Status) {
	t.change(peer.Name, func(s *slot) {
		s.inbound++
		status = shake.Situation{Own: own, Peer: peer.Name, Up: s.link != nil, Dialing: s.dialing != nil,
			Starts: peer.Start != shake.Start{}}.Answer()
	})
	return status
}

// endInbound unregisters an inbound handshake, whatever its outcome.
func (t *table) shut(peer string) {
	t.change(peer, func(s *slot) { s.inbound-- })
}

// inboundGrace is how long an outbound handshake waits for an inbound one from the same peer.
const yieldTime = 500 * time.Millisecond

// beginOutbound registers an outbound handshake, or returns ErrCrossed if the peer is connected. It first
// waits for an inbound handshake from the peer, but only for inboundGrace, because that peer is not
// authenticated yet.
func (t *table) dial(ctx context.Context, peer string, cancel context.CancelCauseFunc) error {
	brief, done := context.WithTimeout(ctx, yieldTime)
	defer done()
	t.wait(brief, peer, func(s *slot) bool { return s.inbound == 0 || s.link != nil })
	err := ErrCrossed
	t.change(peer, func(s *slot) {
		if s.link == nil && ctx.Err() == nil {
			s.dialing, err = cancel, nil
		}
	})
	return err
}

// endOutbound unregisters an outbound handshake.
func (t *table) dialed(peer string) {
	t.change(peer, func(s *slot) { s.dialing = nil })
}

// install makes c the connection for its peer's name, unless an existing connection wins. A losing
// connection is closed first, and install waits until it is gone: ergo must report the old connection down
// before it sees the new one.
func (t *table) install(ctx context.Context, own string, l *link, answer shake.Status) error {
	situation := shake.Situation{Own: own, Peer: l.peer.Name}
	for {
		var old *link
		t.change(l.peer.Name, func(s *slot) {
			if old = s.link; old == nil {
				s.link, s.failed, s.alias = l, nil, ""
				if s.dialing != nil && !l.peer.Dialed {
					s.dialing(ErrCrossed)
				}
			}
		})
		if old == nil {
			return nil
		}
		switch {
		case old.isClosed():
		case old.peer.Creation != l.peer.Creation:
			if err := l.compete(ctx, old); err != nil {
				return err
			}
		case !situation.Yields(answer, l.peer.Dialed, old.peer.Dialed):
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
func (t *table) release(l *link) {
	t.change(l.peer.Name, func(s *slot) {
		if s.link != l {
			return
		}
		if s.link = nil; l.up {
			t.tell(Event{Peer: l.peer, Reason: context.Cause(l.ctx)})
		}
	})
}

// connections returns a snapshot of all connections.
func (t *table) links() []*link {
	t.mu.Lock()
	defer t.mu.Unlock()
	out := make([]*link, 0, len(t.slots))
	for _, s := range t.slots {
		if s.link != nil {
			out = append(out, s.link)
		}
	}
	return out
}

// get returns a copy of a name's entry, or the zero value.
func (t *table) get(name string) slot {
	t.mu.Lock()
	defer t.mu.Unlock()
	return *cmp.Or(t.slots[name], new(slot))
}

// connection returns the connection to a node, or nil.
func (t *table) link(name string) *link { return t.get(name).link }
