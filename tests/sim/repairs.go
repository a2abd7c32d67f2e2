package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file has the profile Repairs, and the checks of nodes with paxos.CapRepair.

// RepairStats counts what the profiles Repairs and OneDisk have to cover.
type RepairStats struct {
	// Proven counts the entries that were stored as proven, and Inherited the seats that were taken
	// with earlier records.
	Proven, Inherited int
	// VotesInMerges counts the votes of members that had not merged, FaultsInMerges the faults
	// during a merge, and FromFormer the entries that were fetched from former members.
	VotesInMerges, FaultsInMerges, FromFormer int
	// Ahead counts the requests of passes that were sent before the writes of their step.
	Ahead int
}

// drawRepairs draws a schedule of another profile, with standbys and often with slow copies.
func drawRepairs(seed uint64, r *rand.Rand) Options {
	bases := [...]Profile{Main, Main, Seats, Seats, Seats, Merges, Merges, Merges, Swaps, Swaps, Wide, Wide, Wide, Churn, Disk, Recovery,
		Pairs, Watches, Holders, Renewals, Rollbacks, Tokens, Names, Locks, Deploys, Growth, Downgrades, Conditional, Surveys, Transactions}
	o := Draw(bases[r.IntN(len(bases))], seed)
	o.Repairs, o.Standbys = true, [...]float64{0, 0.5, 1}[r.IntN(3)]
	if r.IntN(2) == 0 {
		o.SlowCopies = 50 + r.Int64N(350)
	}
	return o
}

// repairs reports whether the host's node has paxos.CapRepair.
func (h *host) repairs() bool {
	o := &h.w.opt
	return o.Repairs && !h.released && !(o.Upgrade && h.index < o.Size)
}

func (w *world) allRepair() bool {
	return !slices.ContainsFunc(w.hosts, func(h *host) bool { return !h.repairs() })
}

// role returns the role of the host's node.
func (h *host) role() paxos.Role {
	if h.repairs() && float64(paxos.Mix(h.w.opt.Seed<<8+uint64(h.index))%100) < 100*h.w.opt.Standbys {
		return paxos.Standby
	}
	return paxos.Ordinary
}

// copyDelay returns the additional delay of a message that carries the state of a node.
func (w *world) copyDelay(b paxos.Body) int64 {
	switch b.(type) {
	case paxos.Difference, paxos.Fetched, paxos.MergeState:
		if w.faulty && w.opt.SlowCopies > 0 {
			return between(w.net, 0, w.opt.SlowCopies)
		}
	}
	return 0
}

// isMerging reports whether the host's node runs a merge.
func (h *host) isMerging() bool {
	return h.running != nil && h.running.n.Member.Config().Has(h.running.id) && !h.running.n.Member.HasMerged()
}

// checkProven checks that each entry that is stored as proven was chosen at its ballot.
func (l *incarnation) checkProven(writes []paxos.Write) {
	for i := range writes {
		r := &writes[i].Record
		if r.Held.Epoch != paxos.Proven {
			continue
		}
		l.w.stats.Repairs.Proven++
		if !l.w.witness.isChosen(chainOf{l.n.Member.Config().Cluster, r.Key}, r.Held.Ballot) {
			l.w.fail("proven without being chosen", "%s stores %s at %s for %s", l.id, r.Held.Entry, r.Held.Ballot, r.Key)
		}
	}
}

// checkReadsAhead checks the output of a message. A request of a pass may precede the writes of
// this input, but not earlier ones, which hadBacklog reports. A vote on a configuration precedes
// none.
func (l *incarnation) checkReadsAhead(hadBacklog bool, out *paxos.Output) {
	for _, e := range out.Messages {
		switch e.Body.(type) {
		case paxos.DifferenceRequest, paxos.Fetch:
			if hadBacklog {
				l.w.fail("a pass outruns its disk", "%s sends %s", l.id, showBody(l.w, e))
			}
			if l.disk != nil && len(out.Writes) > 0 {
				l.w.stats.Repairs.Ahead++
			}
		case paxos.ConfigPromise, paxos.ConfigAccepted:
			if l.disk != nil {
				l.w.fail("a vote before its write", "%s sends a %T", l.id, e.Body)
			}
		}
	}
}

// countsAsVote reports whether a member may report an entry as its vote because it was chosen, or
// because the member voted for it when the quorum was no larger.
func (x *witness) countsAsVote(l *incarnation, at epochOf, b keyBallot) bool {
	for then := at; then.epoch > 0; then.epoch-- {
		if voters := x.votes[voteOf{then, b}]; voters != nil && l.isAmong(voters) && x.configs[then].Size/2 <= x.configs[at].Size/2 {
			return true
		}
	}
	return x.isChosen(chainOf{at.cluster, b.key}, b.ballot)
}

// isAmong reports whether a set has the identity, or one whose records it has kept.
func (i *identity) isAmong(set *memberSet) bool {
	return set.has(i.member) || i.former != nil && i.former.isAmong(set)
}

// nodeBehind describes a member or standby that lacks the last chosen entry of a key, or has it
// only as a copy, which would make reads run rounds. It returns nil if there is none.
func (w *world) nodeBehind() reason {
	if !w.allRepair() {
		return nil
	}
	for _, h := range w.hosts {
		l := h.running
		isMember := l.config.Has(l.id)
		if slots := l.n.View().Behind(); slots > 0 {
			return because("%s is behind in %d slots", l.id, slots)
		}
		if !isMember && h.role() != paxos.Standby {
			if l.n.Acceptor.Len() > 0 && !l.awaitsRepairs() {
				return because("the spare %s stores records", l.id)
			}
			continue
		}
		for _, k := range w.keys {
			last, held := w.witness.last(chainOf{l.config.Cluster, k}), l.accepted(k)
			if last != nil && last.entry.Live() && (held.Ballot.Less(last.ballot) || isMember && l.config.Size > 1 && !held.Own) {
				return because("%s stores %+v for %s, where %s was chosen at %s", l.id, held, k, last.entry, last.ballot)
			}
		}
	}
	return nil
}
