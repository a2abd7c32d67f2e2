package proposer

import "github.com/paxoskv/paxoskv/internal/paxos"

// Sweeps start background operations from the state of the local acceptor: they collect its
// tombstones, erase its erasable entries, and read the targets of ties that it lacks. If that state
// is stale, because the acceptor missed an Accept, a quorum shows that there is nothing to do, and
// the next sweep would start the same operation again. So such an operation repairs the acceptor:
// it re-accepts the latest entry, as any round may.

// roundRepairs reports whether the round of o must re-accept cur even if cur is known to be chosen.
// A collect always does, because it starts a round only if the members differ.
func (p *Proposer) roundRepairs(o *op, cur *paxos.Entry) bool {
	if o.req.Kind == paxos.CollectTombstone || o.req.Kind == paxos.Reaccept {
		return true
	}
	if !o.isRepeatable() {
		return false
	}
	local := o.promises.Of(p.localMember)
	return local != nil && isStale(local.Vote.Entry, cur)
}

// queryNeedsRepair reports whether o must continue with a round, although a quorum has replied to
// its query with the entry found, which may be nil.
func (p *Proposer) queryNeedsRepair(o *op, found *paxos.Entry) bool {
	if !o.isRepeatable() {
		return false
	}
	local := o.read.answers.Of(p.localMember)
	return local != nil && isStale(local.Vote.Entry, found)
}

// isStale reports whether the local entry differs from the one that a quorum stores. Either may be
// nil, which is equivalent to a tombstone.
func isStale(local, found *paxos.Entry) bool {
	if local.Live() && found.Live() {
		return local.Rev != found.Rev
	}
	return local.Live() != found.Live()
}
