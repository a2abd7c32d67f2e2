package acceptor

import (
	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Keys can be tied to what another key holds. As a rule a node learns when that is erased or replaced:
// see Acceptor.Learn. But such news can be lost, and can come before the node knows of the tie. So it
// looks whether its own acceptor still holds the other entry. If not, it reads the key. That read
// begins after somebody found the entry chosen, to tie a key to it. So if it finds nothing, or a later
// entry, then that one is gone for good.
//
// A member that has missed an erasure does not see it in this way. But whatever was chosen, a member
// of each quorum holds it: so one of those that hold the tied entry does see it.

// maxUnreadTies is how many ties to keys may wait to be looked up. Sweeps come to the others in turn.
const maxUnreadTies = 500

// keyTies are the ties to keys that are to be looked up.
type keyTies struct {
	unread containers.Queue[paxos.Tie]
	// round tells those that had their turn in a sweep from the others, and rest says that there was no
	// room for all of the latter.
	round, overflowed bool
}

// begin has a tie looked up that is new.
func (x *keyTies) begin(d paxos.Tie, w *watched) {
	x.lookUp(d, w)
	w.round = !x.round
}

// lookUp has a tie looked up soon, if there is room.
func (x *keyTies) lookUp(d paxos.Tie, w *watched) {
	if x.unread.Len() == maxUnreadTies {
		x.overflowed = true
		return
	}
	w.round = x.round
	x.unread.Push(d)
}

// endSweep begins a new round when all had their turn.
func (x *keyTies) endSweep() {
	if !x.overflowed {
		x.round = !x.round
	}
	x.overflowed = false
}

// NextTieToRead returns the next tie to a key whose entry this acceptor does not hold; false if there is none.
func (a *Acceptor) NextTieToRead() (paxos.Tie, bool) {
	for unread := &a.ties.keys.unread; !unread.Empty(); {
		if d := unread.Pop(); a.ties.watched.get(d) != nil && a.Holds(paxos.Key(d.Subject), d.Rev) == nil {
			return d, true
		}
	}
	return paxos.Tie{}, false
}
