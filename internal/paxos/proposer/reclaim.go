package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// The rules by which a name returns only to its last holder: see "Reclaiming names" in
// docs/internals/protocol.md.

// refusesReclaim reports whether r is a reclaim that cur does not allow. cur is the last chosen
// entry or descends from it, so if it has the holder's value, whether live or as a retained
// tombstone, no other holder has followed. Without a record nothing is known: another holder's
// tombstone may have been collected, or the cluster may be a new one.
func refusesReclaim(r *paxos.Request, cur *paxos.Entry) bool {
	return r.Reclaim && (cur == nil || cur.Value != r.Value)
}

// newTombstone returns the tombstone with which the round at ballot b erases the entry that it has
// found.
func newTombstone(r *paxos.Request, b paxos.Ballot, v view) *paxos.Entry {
	return &paxos.Entry{Rev: b, Prev: v.cur.Entry.Rev, Tombstone: true, Value: retainedValue(r, v)}
}

// retainedValue returns the value of the entry that r erases if that is a name whose holder may
// reclaim it. Names that end in the usual way leave an ordinary tombstone, so that short-lived
// processes cost no memory.
func retainedValue(r *paxos.Request, v view) paxos.Value {
	cur := v.cur.Entry
	if r.Relinquished || !paxos.IsName(r.Key) || len(cur.Value) > paxos.MaxNameValueBytes || holderExited(v) {
		return ""
	}
	return cur.Value
}

// holderExited reports whether the round shows that a process of the entry has exited. An entry
// that is erasable without a suspicion has a tie that is gone. A tie to a key proves no exit,
// because a partition can erase that key too.
func holderExited(v view) bool {
	toKey := func(g paxos.Tie) bool { return g.Kind == paxos.TieKey }
	return v.erasable && v.suspects == 0 && !slices.ContainsFunc(v.cur.Entry.Ties, toKey)
}
