package acceptor

import (
	"iter"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file describes the records to package transfer, which compares them with those of other
// nodes. Every change of an entry updates the digests, so equal slots need no scan.

// contents summarizes the entries of a hash slot.
type contents struct {
	entries int
	digest  paxos.Digest
	// oldest is at most the voteEpoch of each entry.
	oldest paxos.Epoch
}

// voteEpoch returns the epoch of a vote, or 0 for a copy.
func voteEpoch(h paxos.Held) paxos.Epoch {
	if h.Own {
		return h.Epoch
	}
	return 0
}

// account updates the usage and the digests for a key whose vote changes. Either may be empty.
func (a *Acceptor) account(key paxos.Key, before, after paxos.Held) {
	a.accountUsage(key, before.Entry, after.Entry)
	at := a.locate(key)
	s := &at.slot.contents
	var change paxos.Digest
	if before.Entry != nil {
		change.Remove(paxos.DigestOf(uint32(at.hash), before.Ballot))
		s.entries--
	}
	if after.Entry != nil {
		change.Add(paxos.DigestOf(uint32(at.hash), after.Ballot))
		if s.entries == 0 || voteEpoch(after) < s.oldest {
			s.oldest = voteEpoch(after)
		}
		s.entries++
	}
	s.digest.Add(change)
	a.digest.Add(change)
}

// Digest returns the digest of all entries.
func (a *Acceptor) Digest() paxos.Digest { return a.digest }

// SlotDigest returns the digest and the number of the entries in a hash slot.
func (a *Acceptor) SlotDigest(slot int) (digest paxos.Digest, entries int) {
	if s := a.slots[slot]; s != nil {
		return s.digest, s.entries
	}
	return paxos.Digest{}, 0
}

// Summaries returns the summaries of the slots that are not empty, in order.
func (a *Acceptor) Summaries(forMerge bool) (all []paxos.SlotSummary) {
	var provisional [paxos.Slots]bool
	for key := range a.uncommitted.Items {
		provisional[paxos.SlotOf(key)] = true
	}
	for i, s := range &a.slots {
		if s == nil {
			continue
		}
		summary := paxos.SlotSummary{Slot: i, Entries: s.entries, Digest: s.digest}
		if forMerge {
			summary.Collected, summary.Provisional = s.collected, provisional[i]
		}
		if summary != (paxos.SlotSummary{Slot: i}) {
			all = append(all, summary)
		}
	}
	return all
}

// MayHaveCopies reports whether a slot may have an entry that counts as a copy in cfg. It stays
// true after the last one is replaced, until RecountCopies.
func (a *Acceptor) MayHaveCopies(cfg *paxos.Config, slot int) bool {
	s := a.slots[slot]
	return s != nil && s.entries > 0 && s.oldest < cfg.VotesSince()
}

// RecountCopies makes MayHaveCopies exact for a slot.
func (a *Acceptor) RecountCopies(cfg *paxos.Config, slot int) {
	if !a.MayHaveCopies(cfg, slot) {
		return
	}
	s := a.slots[slot]
	s.oldest = paxos.Proven
	for r := range a.Scan(paxos.Place{Slot: slot}) {
		if r.HasEntry() {
			s.oldest = min(s.oldest, voteEpoch(r.held))
		}
	}
}

// Scanned is a record during a Scan. It decodes only what is requested.
type Scanned struct {
	// KeyHash is the low half of the key's paxos.Hash.
	KeyHash     uint32
	Provisional *paxos.ProvisionalVote

	// held has no entry if the record is packed.
	held paxos.Held
	in   *records
	at   ref
	keys containers.StringArena
}

// Scan yields the records of a slot from a key on, in no particular order. It reuses the Scanned,
// and the acceptor must not change meanwhile.
func (a *Acceptor) Scan(from paxos.Place) iter.Seq[*Scanned] {
	return func(yield func(*Scanned) bool) {
		r := &Scanned{in: a.records[from.Slot%groups]}
		for r.at, r.KeyHash = range r.in.refs(from.Slot) {
			if r.at&isOpen != 0 {
				open := r.in.open.get(r.at)
				r.held, r.Provisional = open.held, open.provisional
			} else {
				r.held, r.Provisional = r.in.held(r.at-1, false), nil
			}
			if (from.Key == "" || r.Key() >= from.Key) && !yield(r) {
				return
			}
		}
	}
}

// Key returns the record's key, which may share its memory with other keys.
func (r *Scanned) Key() paxos.Key { return r.in.keyOf(r.at, &r.keys) }

// HasEntry reports whether the record has a vote or a copy.
func (r *Scanned) HasEntry() bool { return !r.held.Ballot.IsZero() }

// IsVote reports whether the entry counts as a vote in cfg.
func (r *Scanned) IsVote(cfg *paxos.Config) bool { return isOwn(cfg, r.held) }

// Digest returns the digest of the entry.
func (r *Scanned) Digest() paxos.Digest { return paxos.DigestOf(r.KeyHash, r.held.Ballot) }

// Listed describes the record in the epoch of cfg, without its provisional vote.
func (r *Scanned) Listed(cfg *paxos.Config) paxos.Listed {
	l := paxos.Listed{Key: r.Key(), Ballot: r.held.Ballot, Proof: cfg.Proof(r.held)}
	if r.at&isOpen == 0 {
		l.EntryWeight = paxos.MinWeight + len(r.in.body(r.at-1))
		if *r.in.flags(r.at - 1)&rowStub != 0 {
			l.EntryWeight += r.in.valueBytes(r.at - 1)
		}
	} else if e := r.held.Entry; e != nil {
		l.EntryWeight, l.Tombstone = e.WholeWeight(), e.Tombstone
	}
	return l
}

// Stored returns the vote or copy of a key, which is zero if there is none, and may have a stub.
func (a *Acceptor) Stored(key paxos.Key) paxos.Held {
	if r := a.read(key); r != nil {
		return r.held
	}
	return paxos.Held{}
}

// Collected returns the highest ballot of a tombstone collected in a slot.
func (a *Acceptor) Collected(slot int) paxos.Ballot { return a.slot(slot).collected }

// PromiseBound returns a counter above that of every ballot that is promised for any key.
func (a *Acceptor) PromiseBound() uint64 { return a.promiseBound }

// Served returns the number of requests that the acceptor has handled.
func (a *Acceptor) Served() uint64 { return a.served }
