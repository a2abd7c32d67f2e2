package transfer

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
)

// Serve returns a source's reply to a request of the epoch of cfg. done is the source's
// paxos.MemberState.Done. A source keeps no state for a pass.
func Serve(keys *acceptor.Acceptor, cfg *paxos.Config, done paxos.Epoch, request paxos.Body) paxos.Body {
	switch q := request.(type) {
	case paxos.SummaryRequest:
		reply := paxos.Summary{ID: q.ID, Done: done, Promised: keys.PromiseBound(), Same: !q.Merge && q.Digest == keys.Digest()}
		if !reply.Same {
			reply.Slots = keys.Summaries(q.Merge)
		}
		return reply
	case paxos.DifferenceRequest:
		return serveDifference(keys, cfg, q)
	}
	return serveFetch(keys, request.(paxos.Fetch))
}

func serveDifference(keys *acceptor.Acceptor, cfg *paxos.Config, q paxos.DifferenceRequest) paxos.Difference {
	reply, room := paxos.Difference{ID: q.ID, Served: keys.Served()}, q.Room
	for _, theirs := range q.Slots {
		d := differenceOf(keys, cfg, &q, theirs)
		for i := range d.Listed {
			if room <= 0 && i > 0 {
				d.Listed, d.To = d.Listed[:i], d.Listed[i].Key
				break
			}
			room -= d.Listed[i].Weight()
		}
		reply.Slots = append(reply.Slots, d)
		if room <= 0 {
			break
		}
	}
	return reply
}

// differenceOf compares a slot with a sketch, without a limit on the size.
func differenceOf(keys *acceptor.Acceptor, cfg *paxos.Config, q *paxos.DifferenceRequest, theirs paxos.SlotSketch) paxos.SlotDifference {
	ours, entries := make(sketch, len(theirs.Cells)/cellBytes), 0
	for r := range keys.Scan(theirs.From) {
		if r.HasEntry() {
			entries++
			ours[ours.cellOf(r.KeyHash)].Add(r.Digest())
		}
	}
	differing := ours.differing(q.ID, theirs.Cells)
	d := paxos.SlotDifference{Differing: string(differing), Omitted: ours.without(differing)}
	d.Listed = slices.Grow(d.Listed, entries*differing.count()/len(ours))
	if q.Merge {
		d.Collected = keys.Collected(theirs.From.Slot)
	}
	for r := range keys.Scan(theirs.From) {
		if q.Merge && r.Provisional != nil {
			l := r.Listed(cfg)
			l.Provisional = r.Provisional
			d.Listed = append(d.Listed, l)
		} else if r.HasEntry() && differing.has(ours.cellOf(r.KeyHash)) {
			d.Listed = append(d.Listed, r.Listed(cfg))
		}
	}
	slices.SortFunc(d.Listed, func(a, b paxos.Listed) int { return cmp.Compare(a.Key, b.Key) })
	return d
}

func serveFetch(keys *acceptor.Acceptor, q paxos.Fetch) paxos.Fetched {
	reply, room := paxos.Fetched{ID: q.ID, Held: make([]paxos.Held, 0, len(q.Keys)), Served: keys.Served()}, q.Room
	for _, key := range q.Keys {
		held := keys.Stored(key)
		reply.Held = append(reply.Held, paxos.Held{Ballot: held.Ballot, Entry: keys.Require(key, held.Entry)})
		room -= held.Entry.WholeWeight()
		if room <= 0 {
			break
		}
	}
	return reply
}
