package acceptor

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/ties"
)

// A record has at most one provisional vote, whose ballot is above that of its vote. It may belong
// to a fast quorum, so only a vote or a copy at the same or a higher ballot removes it. Until then
// the acceptor treats the entry as possibly chosen: it lists the entry in inventories and watches
// its ties.

// voteProvisionally promises the ballot of a fast Prepare, and stores a provisional vote for its
// entry. The caller must have checked canVoteFast.
func (a *Acceptor) voteProvisionally(now int64, cfg *paxos.Config, m paxos.Prepare, out *paxos.Output) paxos.Body {
	if _, held := a.ballots(m.Key); held != m.Over && !m.AllowsStub && !a.RequireValue(m.Key) {
		return nil
	}
	p := a.Promise(now, cfg, m.Key, m.Ballot, out)
	a.changeProvisional(m.Key, &paxos.ProvisionalVote{Entry: m.Entry, Need: cfg.Quorum() - 1}, out)
	p.Voted = true
	if p.Vote.Entry != nil && p.Vote.Ballot == m.Over { // the proposer's acceptor has reported the same entry
		p.Vote.Entry, p.Vote.Omitted = nil, true
	}
	return p
}

// commit turns a provisional vote into a vote, or into a copy if a higher ballot has been promised
// since. It acknowledges the vote for a tombstone, because provisional votes do not allow a
// collection.
func (a *Acceptor) commit(cfg *paxos.Config, m paxos.Commit, out *paxos.Output) (reply paxos.Body) {
	if r := a.read(m.Key); r != nil && r.provisional.IsAt(m.Rev) {
		key, e := r.key, r.provisional.Entry
		if m.Ballot.Less(a.Promised(key)) {
			a.StoreCopy(cfg.Epoch, key, m.Ballot, e, out)
		} else {
			a.Vote(cfg, key, m.Ballot, e, out)
			if e.Tombstone {
				reply = paxos.Accepted{Key: key, Ballot: m.Ballot}
			}
		}
	}
	a.chosen(cfg, m.Chosen(), out)
	return reply
}

// dropSuperseded removes the provisional vote of a key if the key's vote has reached its ballot.
func (a *Acceptor) dropSuperseded(key paxos.Key, out *paxos.Output) {
	if r := a.read(key); r.provisional != nil && !r.held.Ballot.Less(r.provisional.Entry.Rev) {
		a.changeProvisional(key, nil, out)
	}
}

// changeProvisional sets the provisional vote of a key, or removes it if v is nil.
func (a *Acceptor) changeProvisional(key paxos.Key, v *paxos.ProvisionalVote, out *paxos.Output) {
	a.change(paxos.Write{Kind: paxos.WriteProvisional, Record: paxos.KeyRecord{Key: key, Provisional: v}}, out)
}

// setProvisional applies a paxos.WriteProvisional to r, and updates the change log and the watched
// ties.
func (a *Acceptor) setProvisional(r *record, v *paxos.ProvisionalVote, out *paxos.Output) {
	old := r.provisional.Proposed()
	r.provisional = v
	if v != nil {
		a.enlistPromise(r)
		a.uncommitted.Set(r.key, a.sweeps)
		a.changes.add(r.key, v.Entry)
		a.Ties.Watch(r.key, v.Entry, out)
		return
	}
	a.uncommitted.Delete(r.key)
	if old != nil && (r.held.Entry == nil || old.Rev != r.held.Entry.Rev) {
		a.changes.add(r.key, r.held.Entry) // so that watches forget the rev that was never chosen
		a.Ties.Unwatch(r.key, old, out, r.held.Entry)
	}
}

// reportProvisional returns the provisional vote of r as it appears in a reply, or nil.
func (a *Acceptor) reportProvisional(now int64, r *record) *paxos.ProvisionalVote {
	if r.provisional == nil {
		return nil
	}
	v := *r.provisional
	v.Tie = a.Ties.Worst(now, v.Entry.Ties)
	return &v
}

// latest returns the entry that inventories list for r, or nil.
func (r *record) latest() *paxos.Entry {
	if r.provisional != nil {
		return r.provisional.Entry
	}
	return r.held.Entry
}

// TiedEntry returns an entry with a tie that the acceptor has accepted for key, provisionally or
// not, or nil.
func (a *Acceptor) TiedEntry(key paxos.Key, d paxos.Tie) *paxos.Entry {
	if r := a.read(key); r != nil {
		return ties.FirstWith(d, r.held.Entry, r.provisional.Proposed())
	}
	return nil
}

// ProvisionalVotes returns the number of provisional votes.
func (a *Acceptor) ProvisionalVotes() int { return len(a.uncommitted.Items) }

// Uncommitted returns up to limit keys whose provisional vote is older than one sweep, in order.
// Its proposer has stopped, or a message was lost.
func (a *Acceptor) Uncommitted(limit int) (keys []paxos.Key) {
	for key, since := range a.uncommitted.Items {
		if a.isOld(listedRecord{since: since}) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys[:min(limit, len(keys))]
}

// Sightings counts, for each key and ballot, the sources of one merge that have reported a
// provisional vote.
type Sightings map[paxos.Chosen]int

// MergeProvisional applies the rule of a round to the provisional votes in st: an entry that enough
// members report is stored as a copy. A provisional vote itself is never copied, because it would
// then count twice. The caller must pass each source's record of a key only once.
func (a *Acceptor) MergeProvisional(epoch paxos.Epoch, st paxos.SlotState, seen Sightings, out *paxos.Output) {
	for i := range st.Records {
		key, v := st.Records[i].Key, st.Records[i].Provisional
		if v == nil {
			continue
		}
		at := paxos.Chosen{Key: key, Ballot: v.Entry.Rev}
		seen[at]++
		voters := seen[at]
		if r := a.read(key); r != nil && r.provisional.IsAt(at.Ballot) {
			voters++ // after a resize or a recovery, a member is one of its own sources
		}
		if voters >= v.Need {
			a.StoreCopy(epoch, key, at.Ballot, v.Entry, out)
		}
	}
}
