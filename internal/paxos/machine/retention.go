package machine

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// retention has the ages of the retained tombstones that the local acceptor stores: see
// paxos.Entry.IsRetained. An age counts from when this incarnation first found the tombstone, in
// monotonic time. So a wrong clock cannot shorten a retention, and a restart or a replacement only
// delays a collection.
type retention struct {
	found containers.Map[paxos.Key, foundTombstone]
	// order has each key of found once, in the order in which forgetReplaced checks them.
	order containers.Queue[paxos.Key]
}

type foundTombstone struct {
	// rev identifies the tombstone, which keeps its age when a round re-accepts it.
	rev paxos.Rev
	at  int64
}

// retains reports whether the local acceptor stores a name's tombstone that must not be collected
// yet.
func (n *Node) retains(key paxos.Key) bool {
	e := n.Acceptor.Entry(key)
	if !e.IsRetained() {
		return false
	}
	t, known := n.retention.found.Items[key]
	if !known {
		n.retention.order.Push(key)
	}
	if t.rev != e.Rev {
		t = foundTombstone{e.Rev, n.clock.monotonic}
		n.retention.found.Set(key, t)
	}
	return n.clock.monotonic-t.at < cmp.Or(n.timing.Retain, paxos.NameRetention)
}

// collectable returns up to limit keys whose tombstones a sweep may collect.
func (n *Node) collectable(limit int) []paxos.Key {
	return slices.DeleteFunc(n.Acceptor.Tombstones(limit), n.retains)
}

// forgetReplaced checks up to limit ages, and deletes those of tombstones that were replaced or
// collected.
func (n *Node) forgetReplaced(limit int) {
	for range min(limit, n.retention.order.Len()) {
		key := n.retention.order.Pop()
		if n.Acceptor.Entry(key).IsRetained() {
			n.retention.order.Push(key)
		} else {
			n.retention.found.Delete(key)
		}
	}
}

// isRelinquished reports whether e is a name with a process that is known to have exited: see
// paxos.Request.Relinquished.
func (n *Node) isRelinquished(key paxos.Key, e *paxos.Entry) bool {
	return paxos.IsName(key) && slices.ContainsFunc(e.Ties, func(g paxos.Tie) bool {
		return g.Kind == paxos.TiePID && n.Acceptor.Ties.State(n.clock.now, g) == paxos.Gone
	})
}
