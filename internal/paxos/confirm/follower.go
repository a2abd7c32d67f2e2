package confirm

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// Target is the tenure that a Holder or a Lookout follows.
type Target struct {
	// Prefix is the key prefix of the bucket. Key is empty for a holder of every entry tied to this
	// node.
	Prefix, Key paxos.Key
	// Rev is any chosen rev of the tenure.
	Rev paxos.Rev
	// Node is the node on which a holder runs; empty means this one.
	Node string
	// Ties is set by a holder whose put has just returned the entry. A remote one is then confirmed
	// without a read, and the confirmations of its node continue for a while after it, so that the
	// next one needs no round trip.
	Ties []paxos.Tie
	// Deadline is paxos.Deadline of the newest entry of the tenure that the holder has seen, or 0
	// if that is unknown. It applies to a local holder until this node has the entry's ties.
	Deadline int64
}

// A Holder is a client that relies on one entry, or on every entry tied to this node. It receives
// paxos.HolderConfirmed when it may start to rely on the entry: for a holder on another node, once
// enough members have confirmed that node. It receives at most one paxos.LossNotice, as soon as the
// node can no longer confirm that the entry is live.
type Holder struct{ follower }

// MakeHolder returns a holder whose notices name client. It must not be copied once it is added.
func MakeHolder(client paxos.Client, target Target) Holder {
	return Holder{follower{Target: target, client: client}}
}

// A Lookout follows another client's entry for the lock queue, which waits for its end. Nothing
// relies on the entry, so a lookout is never confirmed, and its loss stays within the core: see
// Tracker.TakeLookoutLosses.
type Lookout struct{ follower }

// MakeLookout returns a lookout whose loss names client. It must not be copied once it is added.
// mayLag is set if the entry may still be on its way to the local acceptor.
func MakeLookout(client paxos.Client, target Target, mayLag bool) Lookout {
	return Lookout{follower{Target: target, client: client, isLookout: true, mayLag: mayLag}}
}

// follower is the state that holders and lookouts have in common.
//
// Many followers wait only briefly, and a member learns of most erasures anyway because it votes on
// them. So a follower starts without a watch. After WatchDelay, or at once if the node might not
// learn of the erasure, its key is watched and the members are polled for confirmations.
type follower struct {
	Target
	client            paxos.Client
	isLookout, mayLag bool
	// confirmed is set once paxos.HolderConfirmed was output.
	confirmed bool
	// contended marks a holder whose key has waiters.
	contended bool
	removed   bool
	// tiesKnown reports whether group was chosen by the entry's actual ties.
	tiesKnown bool
	serial    uint64
	// positions are the follower's indexes in the list of its key, the list of its group, and the
	// deadline heap.
	positions [3]int
	// watchAt is when its key starts to be watched, in milliseconds.
	watchAt int64
	// watch is the subscription to its key, or nil before that time.
	watch *watch.Subscriber
	// group has the followers with the same needs. It is nil before the follower joins one, and if
	// neither a lost connection nor a deadline can erase the entry.
	group *group
	// deadline is the entry's earliest deadline in milliseconds since 1970 UTC, or 0.
	deadline int64
	// dueAt is the deadline, or the time before it at which the key is read: see nextDue.
	dueAt int64
}

// WatchDelay is how long a follower goes without a watch, in milliseconds. It is much shorter than
// the silence timeout, after which other nodes may erase the key.
const WatchDelay = 50

// confirm outputs paxos.HolderConfirmed for a holder, at most once.
func (o *follower) confirm(out *paxos.Output) {
	if !o.isLookout && !o.confirmed && !o.removed {
		o.confirmed = true
		out.Notices = append(out.Notices, paxos.Notice{Kind: paxos.HolderConfirmed, Client: o.client})
	}
}

// followerList is an unordered list with constant-time removal, because very many holders may rely
// on one key or node. kind is its index in follower.positions.
type followerList struct {
	items []*follower
	kind  int
}

func (l *followerList) add(o *follower) {
	o.positions[l.kind] = len(l.items)
	l.items = append(l.items, o)
}

func (l *followerList) remove(o *follower) {
	at, last := o.positions[l.kind], len(l.items)-1
	l.items[at] = l.items[last]
	l.items[at].positions[l.kind] = at
	l.items[last] = nil
	l.items = l.items[:last]
}

// each calls f for every follower. f may remove the follower that it receives.
func (l *followerList) each(f func(*follower)) {
	if l == nil {
		return
	}
	for i := len(l.items) - 1; i >= 0; i-- {
		f(l.items[i])
	}
}
