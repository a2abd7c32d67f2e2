package transfer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// pendingSlot is a hash slot that remains to be listed from a key on.
type pendingSlot struct {
	from paxos.Place
	// entries is the highest number of entries that this node or a source has in it.
	entries int
}

// requestSummaries sends the first request. Its timeout is short, because a source drops it until
// that source has adopted the epoch and knows this node's capabilities.
func (p *Pass) requestSummaries(now int64, out *paxos.Output) {
	q := paxos.SummaryRequest{ID: p.nextID(), Digest: p.keys.Digest(), Merge: p.Purpose == Merge}
	p.send(now, p.sources, q, max(p.timing.Round/4, 1), out)
}

// OnAdoptedBy repeats the first request for a source that has just adopted the epoch.
func (p *Pass) OnAdoptedBy(n paxos.NodeID, out *paxos.Output) {
	if !p.summarized && !p.request.replies.Replied(n) {
		p.transmit([]paxos.NodeID{n}, out)
	}
}

// compareSummaries keeps the sources that have replied, and selects the slots to list.
func (p *Pass) compareSummaries(replies *paxos.Tally[paxos.Body], out *paxos.Output) {
	var summaries []paxos.Summary
	p.sources, p.summarized = nil, true
	replies.Each(func(from paxos.NodeID, reply *paxos.Body) {
		s := (*reply).(paxos.Summary)
		p.sources, summaries = append(p.sources, Source{Node: from, Done: s.Done}), append(summaries, s)
	})
	if !p.Suffice(p.sources) {
		p.outcome = Abandoned
		return
	}
	var occupied [paxos.Slots]bool
	for _, s := range summaries {
		if p.Purpose == Merge {
			p.mergeSummary(&s, out)
		}
		for i := range s.Slots {
			occupied[s.Slots[i].Slot] = true
		}
	}
	first := p.firstSlot()
	for i := range paxos.Slots {
		slot := (first + i) % paxos.Slots
		if _, entries := p.keys.SlotDigest(slot); entries > 0 || occupied[slot] {
			p.compareSlot(slot, summaries)
		}
	}
}

// mergeSummary takes over the promises and the collected ballots of a source. One bound stands for
// all its promises, because promising more is always safe.
func (p *Pass) mergeSummary(s *paxos.Summary, out *paxos.Output) {
	p.keys.PromiseBelow(s.Promised)
	for i := range s.Slots {
		p.keys.RaiseCollected(s.Slots[i].Slot, s.Slots[i].Collected, out)
	}
}

// firstSlot returns where the pass begins. Members begin apart, so that they seldom settle the same
// key together.
func (p *Pass) firstSlot() int {
	return max(slices.Index(p.Config.Members(), p.Self), 0) * paxos.Slots / len(p.Config.Seats)
}

// compareSlot queues a slot, unless the sources that are equal to this node suffice and it has no
// copy to prove. So a member that is behind causes no work for the others.
func (p *Pass) compareSlot(slot int, summaries []paxos.Summary) {
	digest, entries := p.keys.SlotDigest(slot)
	equal := make([]Source, 0, 8)
	for i := range summaries {
		theirs := summaryOf(slot, summaries[i].Slots)
		if summaries[i].Same || theirs.Digest == digest && !theirs.Provisional {
			equal = append(equal, p.sources[i])
		}
		entries = max(entries, theirs.Entries)
	}
	differs := len(equal) < len(p.sources) && !p.Suffice(equal)
	if differs || !p.isUrgent() && p.keys.MayHaveCopies(p.Config, slot) {
		p.slots = append(p.slots, pendingSlot{from: paxos.Place{Slot: slot}, entries: entries})
	}
}

// summaryOf returns the summary of a slot, which is zero if the slot is empty.
func summaryOf(slot int, all []paxos.SlotSummary) paxos.SlotSummary {
	if i, found := slices.BinarySearchFunc(all, slot, func(s paxos.SlotSummary, slot int) int { return s.Slot - slot }); found {
		return all[i]
	}
	return paxos.SlotSummary{}
}
