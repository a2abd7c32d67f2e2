package transfer

import (
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
)

// wanted is the entry with the highest ballot among the reports of a key.
type wanted struct {
	key    paxos.Key
	slot   int
	ballot paxos.Ballot
	// weight is the approximate size of the key and the entry, in bytes.
	weight int
	// source is a node that has the entry: an index of Pass.sources, or local.
	source int
	// isProven is set if the reports prove that the ballot was chosen.
	isProven, isTombstone bool
}

// compareKey decides what the pass does about one key. A local report comes first.
func (p *Pass) compareKey(now int64, reports []report, out *paxos.Output) {
	if p.Mirrors && isUnconfirmed(reports) {
		p.keys.Discard(reports[0].Key, out)
		reports = reports[1:]
	}
	if len(reports) == 0 {
		return
	}
	p.mergeProvisional(reports, out)
	w := p.highest(reports)
	switch held := p.keys.Stored(w.key); {
	case w.ballot.IsZero(), w.ballot.Less(held.Ballot), p.keys.HasVote(p.Config, w.key, w.ballot):
	case p.Purpose == Repair && w.isTombstone && held.Entry == nil: // its collection is probably in flight
	case p.Purpose == Repair && !w.isProven:
		p.doubt(now, w)
	case held.Ballot != w.ballot:
		p.wanted = append(p.wanted, w)
	case w.isProven && !p.isUrgent():
		w.source = local
		p.wanted = append(p.wanted, w)
	}
}

// isUnconfirmed reports whether no source has the local entry or one that will replace it.
func isUnconfirmed(reports []report) bool {
	return reports[0].source == local &&
		!slices.ContainsFunc(reports[1:], func(r report) bool { return !r.Ballot.Less(reports[0].Ballot) })
}

// mergeProvisional stores a copy of an entry for which enough sources have voted provisionally.
func (p *Pass) mergeProvisional(reports []report, out *paxos.Output) {
	var votes paxos.SlotState
	for _, r := range reports {
		if r.Provisional != nil {
			votes.Records = append(votes.Records, paxos.KeyRecord{Key: paxos.Key(strings.Clone(string(r.Key))), Provisional: r.Provisional})
		}
	}
	if len(votes.Records) > 0 {
		p.keys.MergeProvisional(p.Config.Epoch, votes, acceptor.Sightings{}, out)
	}
}

// highest returns the entry with the highest ballot. The preferred source changes with each
// request, which spreads the load.
func (p *Pass) highest(reports []report) wanted {
	top := slices.MaxFunc(reports, func(a, b report) int { return a.Ballot.Compare(b.Ballot) })
	w := wanted{key: top.Key, slot: paxos.SlotOf(top.Key), ballot: top.Ballot, weight: len(top.Key) + top.EntryWeight, isTombstone: top.Tombstone}
	holders, votes := make([]int, 0, 8), 0
	for _, r := range reports {
		if r.Ballot != w.ballot {
			continue
		}
		holders = append(holders, r.source)
		if r.Proof > 0 {
			votes++
			w.isProven = w.isProven || votes >= r.Proof
		}
	}
	w.source = holders[paxos.Mix(p.totals.Last.Serial+p.totals.Last.Incarnation)%uint64(len(holders))]
	return w
}
