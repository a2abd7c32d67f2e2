package capacity

import "github.com/paxoskv/paxoskv/internal/paxos"

// Change replaces the entry of a key. Before may be nil.
type Change struct {
	Key           paxos.Key
	Before, After *paxos.Entry
}

// Growth returns by how many bytes the change grows the stored data, which the quota limits.
func (c Change) Growth() int64 {
	return paxos.StoredBytes(c.Key, c.After) - paxos.StoredBytes(c.Key, c.Before)
}

// FootprintGrowth returns by how many bytes the change grows the record of its key.
func (c Change) FootprintGrowth() int64 {
	return Footprint(c.Key, c.After) - Footprint(c.Key, c.Before)
}

// isRenewal reports whether the change keeps the value of an entry that expires, and does not
// shorten its life. A stub is taken to have the same value.
func (c Change) isRenewal() bool {
	deadline := paxos.Deadline(c.Before.Ties)
	return deadline != paxos.Forever && paxos.Deadline(c.After.Ties) >= deadline &&
		(c.Before.IsStub() || c.Before.Value == c.After.Value)
}
