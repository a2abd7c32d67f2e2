package machine

import "github.com/paxoskv/paxoskv/internal/paxos"

// Observer is the component of a Node that serves watches, holders and lock waiters; package
// observer implements it. Like the other components it has no goroutine, and appends its effects to
// an Output.
type Observer interface {
	// OnLearned reports a chosen entry.
	OnLearned(paxos.Learned, *paxos.Output)
	// OnMissed reports that an entry was chosen that this node does not store.
	OnMissed(paxos.Chosen, *paxos.Output)
	// OnMessage handles the messages that belong to no operation: inventories, confirmations and
	// the lock queue. It also receives each Nack.
	OnMessage(*paxos.Envelope, *paxos.Output)
	// OnAdopted reports that the node has adopted a new configuration.
	OnAdopted(*paxos.Output)
	// OnPeerDown reports that the connection to a node is lost.
	OnPeerDown(name string, out *paxos.Output)
	// HasCandidate reports whether a client waits to put a key as soon as its entry is erased.
	// HasLocalCandidate reports whether a put will replace the entry without an erasure by this
	// node.
	HasCandidate(paxos.Key) bool
	HasLocalCandidate(paxos.Key) bool
	// HasTurn reports whether a waiter of this node has its turn in the lock queue of a key.
	HasTurn(paxos.Key) bool
	// OnErasureVote notifies the candidates for a key that the erasure of the entry with this rev
	// has started, or that they should replace it.
	OnErasureVote(paxos.Key, paxos.Rev, *paxos.Output)
	// Tick runs the work that is due.
	Tick(*paxos.Output)
	// Due returns when Tick next has work, on the clock of Node.Monotonic.
	Due() int64
}

// SetObserver sets the observer. Call it before the first input.
func (n *Node) SetObserver(o Observer) { n.observer = o }

// Watch runs f, a call of the observer's methods, as an input of the node.
func (n *Node) Watch(now int64, out *paxos.Output, f func(*paxos.Output)) {
	n.stepVolatile(now, out, f)
}

// Monotonic returns the node's monotonic time in milliseconds. It advances only with inputs.
func (n *Node) Monotonic() int64 { return n.clock.monotonic }

// Now returns the wall-clock time of the last input, in milliseconds since 1970 UTC.
func (n *Node) Now() int64 { return n.clock.now }

// ForCaller reports whether a message is the reply to a request that the driver sent itself. The
// driver takes such replies from the output messages and from the network, and must not pass them
// to Step.
func ForCaller(b paxos.Body) bool {
	switch m := b.(type) {
	case paxos.Inventory:
		return m.ForCaller
	case paxos.Answer:
		return m.ForCaller
	}
	return paxos.SpecOf(b).Receiver == paxos.Driver
}

// handleForObserver passes a message to the observer, unless it is a response to an earlier
// incarnation.
func (n *Node) handleForObserver(env *paxos.Envelope, isResponse bool, out *paxos.Output) {
	if n.observer != nil && (!isResponse || env.To == n.ProposerID()) {
		e := *env // a copy, so that env does not escape to the heap for every message
		n.runVolatile(out, func(w *paxos.Output) { n.observer.OnMessage(&e, w) })
	}
}

// notifyObserver calls f with the observer, if there is one.
func (n *Node) notifyObserver(f func(Observer, *paxos.Output), out *paxos.Output) {
	if n.observer != nil {
		n.runVolatile(out, func(w *paxos.Output) { f(n.observer, w) })
	}
}

// A candidate stands for the next waiter in a lock queue, on the waiter's node and on the
// coordinator. It does not wait until the tombstone is chosen: it is notified when this member
// accepts the tombstone, so its put follows directly. Where this node would start the erasure, the
// put of a local candidate replaces the entry instead. The entry may survive if no proposer
// completes the round.

// hasLocalCandidate reports whether a key has a candidate on this node.
func (n *Node) hasLocalCandidate(key paxos.Key) bool {
	return n.observer != nil && n.observer.HasLocalCandidate(key)
}

// notifyCandidates notifies the candidates for a key if this member has accepted a tombstone for
// it.
func (n *Node) notifyCandidates(key paxos.Key, out *paxos.Output) {
	if n.observer == nil || !n.observer.HasCandidate(key) {
		return
	}
	if rev := n.PendingErasure(key); !rev.IsZero() {
		n.notifyObserver(func(o Observer, w *paxos.Output) { o.OnErasureVote(key, rev, w) }, out)
	}
}

// PendingErasure returns the rev of the entry whose tombstone this member has accepted. It returns
// zero if there is none, or if this node is not a voting member with a quorum, because a put would
// not use the local record then.
func (n *Node) PendingErasure(key paxos.Key) paxos.Rev {
	if e := n.Acceptor.Entry(key); n.hasQuorum && e != nil && e.Tombstone {
		return e.Prev
	}
	return paxos.Rev{}
}
