package machine

import "github.com/paxoskv/paxoskv/internal/paxos"

// Observer is the part of a node that tells those who watch keys what becomes of them: package watch
// has it. Like the other parts it has neither clock nor goroutine, and puts out what is to be done.
type Observer interface {
	// OnLearned reports an entry that was chosen.
	OnLearned(paxos.Learned, *paxos.Output)
	// OnMissed reports that something was chosen that this node has not got.
	OnMissed(paxos.Chosen, *paxos.Output)
	// OnMessage gets the messages that belong to no operation: replies of members, and paxos.Confirm.
	OnMessage(*paxos.Envelope, *paxos.Output)
	// OnAdopted says that the node has another configuration.
	OnAdopted(*paxos.Output)
	// OnPeerDown says that the connection to a node is lost.
	OnPeerDown(name string, out *paxos.Output)
	// HasCandidate says whether anybody on this node wants to put a key as soon as its entry ends, and Fades tells
	// them that it begins to end.
	HasCandidate(paxos.Key) bool
	OnErasureVote(paxos.Key, paxos.Rev, *paxos.Output)
	// Tick does what is due, and Due is when that is by Steady.
	Tick(*paxos.Output)
	Due() int64
}

// SetObserver gives the node an observer, before anything else.
func (n *Node) SetObserver(o Observer) { n.observer = o }

// Watch runs a step of the observer: whatever concerns those who watch.
func (n *Node) Watch(now int64, out *paxos.Output, f func(*paxos.Output)) {
	n.stepVolatile(now, out, f)
}

// Monotonic is a time in milliseconds that never jumps: it goes by the inputs of the node.
func (n *Node) Monotonic() int64 { return n.clock.monotonic }

// Listing is the first Round of questions that no part of the node asks, such as those of
// listings. Whoever drives the node asks them, and takes the answers out of the node's messages: see ForCaller.
const Listing = 1 << 63

// ForCaller says whether a message answers a question with a Round from Listing on.
func ForCaller(b paxos.Body) bool {
	switch m := b.(type) {
	case paxos.Inventory:
		return m.Round >= Listing
	case paxos.Answer:
		return m.Round >= Listing
	}
	return false
}

// routeToObserver gives the observer what it waits for, and says whether this was for it.
func (n *Node) routeToObserver(env *paxos.Envelope, out *paxos.Output) bool {
	forMember := false
	switch m := env.Body.(type) {
	case paxos.Inventory, paxos.Confirmed:
	case paxos.Confirm:
		forMember = true
	case paxos.Inspected:
		if m.Key != "" { // an operation has asked about the ties of an entry
			return false
		}
	default:
		return false
	}
	if n.observer != nil && (forMember || env.To == n.ProposerID()) {
		e := *env // or the memory of every message would come from the heap
		n.runVolatile(out, func(w *paxos.Output) { n.observer.OnMessage(&e, w) })
	}
	return true
}

// notifyObserver tells the observer what this node has learned, or missed.
func (n *Node) notifyObserver(f func(Observer, *paxos.Output), out *paxos.Output) {
	if n.observer != nil {
		n.runVolatile(out, func(w *paxos.Output) { f(n.observer, w) })
	}
}

// A candidate is somebody on this node who wants to put a key as soon as its entry ends. He need not
// wait until an erasure has ended, but begins when this member hears of it. His put then follows the
// tombstone on its way. Where this node would begin the erasure, he puts in its place. The entry may still
// stay, if nobody finishes that.

// hasCandidate says whether there are candidates for a key.
func (n *Node) hasCandidate(key paxos.Key) bool {
	return n.observer != nil && n.observer.HasCandidate(key)
}

// notifyCandidates tells the candidates if this member has voted to erase the entry.
func (n *Node) notifyCandidates(key paxos.Key, out *paxos.Output) {
	if !n.hasCandidate(key) {
		return
	}
	if rev := n.PendingErasure(key); !rev.IsZero() {
		n.notifyObserver(func(o Observer, w *paxos.Output) { o.OnErasureVote(key, rev, w) }, out)
	}
}

// PendingErasure is the rev of the entry that this member has voted to erase; zero if there is none, or if a put
// would not go by what this member holds.
func (n *Node) PendingErasure(key paxos.Key) paxos.Rev {
	if e := n.Acceptor.Entry(key); n.hasQuorum && e != nil && e.Tombstone {
		return e.Prev
	}
	return paxos.Rev{}
}
