package acceptor

import (
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file has the changes that package transfer makes to the records.

// StoreCopy stores a copy of a vote for e at ballot b, unless the key has a vote at that ballot or
// a higher one.
func (a *Acceptor) StoreCopy(epoch paxos.Epoch, key paxos.Key, b paxos.Ballot, e *paxos.Entry, out *paxos.Output) {
	a.mergeRecord(epoch, paxos.KeyRecord{Key: key, Promised: b, Held: paxos.Held{Ballot: b, Entry: e}}, out)
}

// StoreProven stores an entry that is known to be chosen at ballot b, unless the key has a higher
// ballot. It counts as a vote from then on: see paxos.Proven.
func (a *Acceptor) StoreProven(key paxos.Key, b paxos.Ballot, e *paxos.Entry, out *paxos.Output) {
	promised, held := a.ballots(key)
	if b.Less(held) {
		return
	}
	a.change(paxos.Write{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{Key: key, Promised: paxos.MaxBallot(promised, b),
		Held: paxos.Held{Ballot: b, Entry: e, Epoch: paxos.Proven, Own: true}}}, out)
	a.pack(key)
}

// HasVote reports whether a key has an entry at ballot b or a higher one that counts as a vote in
// cfg.
func (a *Acceptor) HasVote(cfg *paxos.Config, key paxos.Key, b paxos.Ballot) bool {
	held := a.Stored(key)
	return isOwn(cfg, held) && !held.Ballot.Less(b)
}

// RaiseCollected raises the collected ballot of a slot to that of another acceptor.
func (a *Acceptor) RaiseCollected(slot int, collected paxos.Ballot, out *paxos.Output) {
	a.changeSlot(slot, paxos.Ballot{}, collected, out)
}

// Discard deletes the record of a key without a provisional vote. Like Wipe, it is only for a node
// that has not voted in its current seat, if it has one, so it asserts nothing.
func (a *Acceptor) Discard(key paxos.Key, out *paxos.Output) {
	a.changeUnasserted(paxos.Write{Kind: paxos.WriteDrop, Record: paxos.KeyRecord{Key: key}}, out)
}

// DiscardProvisional removes all provisional votes, under the same condition as Discard.
func (a *Acceptor) DiscardProvisional(out *paxos.Output) {
	for _, key := range slices.Sorted(maps.Keys(a.uncommitted.Items)) {
		a.changeUnasserted(paxos.Write{Kind: paxos.WriteProvisional, Record: paxos.KeyRecord{Key: key}}, out)
	}
}

func (a *Acceptor) changeUnasserted(w paxos.Write, out *paxos.Output) {
	a.stubs.discards++
	a.apply(w, out)
	out.Writes = append(out.Writes, w)
}
