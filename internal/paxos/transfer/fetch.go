package transfer

import (
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// groupBySource orders the wanted entries so that each Fetch takes a prefix. The local ones come
// first.
func (p *Pass) groupBySource() {
	slices.SortStableFunc(p.wanted, func(a, b wanted) int { return a.source - b.source })
}

// requestEntries fetches the next entries from one source, and selects the local ones whose proof
// is stored with the reply. It sends a request even without keys, which paces those writes.
func (p *Pass) requestEntries(now int64, out *paxos.Output) {
	proofs, proofBytes := prefixOf(p.wanted, local, p.pacing.shortRoom())
	p.proofs, p.wanted = proofs, p.wanted[len(proofs):]
	source := 0
	if len(p.wanted) > 0 {
		source = max(p.wanted[0].source, 0)
	}
	requested, bytes := prefixOf(p.wanted, source, p.pacing.room-proofBytes)
	q := paxos.Fetch{ID: p.nextID(), Keys: make([]paxos.Key, len(requested)), Room: 2 * p.pacing.room}
	for i := range requested {
		q.Keys[i] = requested[i].key
	}
	p.pacing.isFull, p.pacing.fillsLink = proofBytes+bytes >= p.pacing.room, bytes >= p.pacing.room
	p.send(now, p.sources[source:source+1], q, p.timeoutFor(proofBytes+bytes), out)
}

// prefixOf returns the leading entries of a source until they fill room, and their weight.
func prefixOf(all []wanted, source, room int) (prefix []wanted, bytes int) {
	n := 0
	for ; n < len(all) && all[n].source == source && bytes < room; n++ {
		bytes += all[n].weight
	}
	return all[:n], bytes
}

// Fetches reports whether an entry of a key may be in flight to this node. The acceptor must then
// keep its tombstone, or that entry could revive the key.
func (p *Pass) Fetches(key paxos.Key) bool {
	if p.request == nil {
		return false
	}
	q, _ := p.request.body.(paxos.Fetch)
	return slices.Contains(q.Keys, key)
}

// storeFetched stores the entries of a reply. The source may have changed since it listed them.
func (p *Pass) storeFetched(now int64, from paxos.NodeID, reply paxos.Fetched, out *paxos.Output) {
	p.pacing.observe(from, reply.Served)
	for i, held := range reply.Held {
		switch w := &p.wanted[i]; {
		case !p.keys.Stored(w.key).Ballot.Less(w.ballot): // the node has voted meanwhile
		case held.Entry == nil || held.Ballot.Less(w.ballot):
			if p.Purpose == Merge {
				p.outcome = Abandoned
			}
		case held.Ballot != w.ballot && p.Purpose == Repair:
			p.doubt(now, *w)
		default:
			p.store(w, held, out)
		}
	}
	p.wanted = p.wanted[len(reply.Held):]
	p.storeProofs(out)
}

// requireValues reports whether the local values that a reply rewrites are in memory: those of the
// proofs, and of its lost entries. Otherwise the node reads them, and repeats the reply.
func (p *Pass) requireValues(reply paxos.Body) bool {
	hasAll := true
	fetched, _ := reply.(paxos.Fetched)
	for i, held := range fetched.Held {
		if !p.keys.RequireOwnValue(p.wanted[i].key, held.Entry) {
			hasAll = false
		}
	}
	for _, w := range p.proofs {
		if p.keys.Stored(w.key).Ballot == w.ballot && !p.keys.RequireValue(w.key) {
			hasAll = false
		}
	}
	return hasAll
}

// storeProofs stores the selected local entries as proven, unless they have changed.
func (p *Pass) storeProofs(out *paxos.Output) {
	for _, w := range p.proofs {
		if held := p.keys.Stored(w.key); held.Ballot == w.ballot {
			held.Entry = p.keys.WholeOrStub(w.key, held.Entry)
			p.store(&w, held, out)
		}
	}
	p.proofs = nil
}

// store stores an entry, as proven if it is the wanted one and the reports have proven that.
func (p *Pass) store(w *wanted, held paxos.Held, out *paxos.Output) {
	key := paxos.Key(strings.Clone(string(w.key))) // a listed key shares its memory with others
	p.countWork(w)
	if !w.isProven || held.Ballot != w.ballot {
		p.keys.StoreCopy(p.Config.Epoch, key, held.Ballot, held.Entry, out)
		return
	}
	if old := p.keys.Entry(key); old != nil && old.Rev != held.Entry.Rev { // stale reads may still return it
		out.Learned = append(out.Learned, paxos.Learned{Cluster: p.Config.Cluster, Key: key, Entry: held.Entry, Found: true})
	}
	p.keys.StoreProven(key, held.Ballot, held.Entry, out)
}
