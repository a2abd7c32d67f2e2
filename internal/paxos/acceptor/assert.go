package acceptor

import "github.com/paxoskv/paxoskv/internal/paxos"

// The acceptor rejects every request that would break a local invariant, so only a bug can fail
// these assertions. The exception is a second entry at one ballot, which proves that a proposer is
// faulty. Load asserts nothing, because stored data must always open. A wipe starts a new member,
// which has promised nothing.

// assertChange checks a write before it is applied.
func (a *Acceptor) assertChange(w *paxos.Write) {
	switch r := &w.Record; w.Kind {
	case paxos.WritePromise:
		a.assertPromise(r)
	case paxos.WriteRecord:
		if isEvicted(r.Held.Entry) {
			paxos.Violated(paxos.StubIsNeverStored, "key %.80q, entry %s", r.Key, r.Held.Entry)
		}
		if r.Held.Own && r.Held.Epoch != paxos.Proven {
			a.assertVote(r)
		}
		a.assertPromise(r)
		if _, held := a.ballots(r.Key); r.Held.Ballot.Less(held) {
			paxos.Violated(paxos.VoteNeverFalls, "key %.80q, from %s to %s", r.Key, held, r.Held.Ballot)
		}
	case paxos.WriteProvisional:
		a.assertSuperseded(r.Key)
	case paxos.WriteDrop:
		a.assertSuperseded(r.Key)
		a.assertDrop(r.Key)
	case paxos.WriteSlot:
		a.assertSlot(w.Slot)
	}
}

// assertPromise compares with the record or the floor. promisedBelow applies on top of both.
func (a *Acceptor) assertPromise(r *paxos.KeyRecord) {
	if promised, _ := a.ballots(r.Key); r.Promised.Less(promised) {
		paxos.Violated(paxos.PromiseNeverFalls, "key %.80q, from %s to %s", r.Key, promised, r.Promised)
	}
}

// assertVote checks a vote of this acceptor. A merged copy may be below the promise.
func (a *Acceptor) assertVote(r *paxos.KeyRecord) {
	b := r.Held.Ballot
	if promised := a.Promised(r.Key); b.Less(promised) {
		paxos.Violated(paxos.VoteNotBelowPromise, "key %.80q, vote at %s, promise %s", r.Key, b, promised)
	}
	if _, held := a.ballots(r.Key); held != b || b.IsZero() { // no round has the zero ballot
		return
	}
	if e := a.Entry(r.Key); e != nil && !isSameEntry(a.WholeOrStub(r.Key, e), r.Held.Entry) {
		paxos.Violated(paxos.OneEntryPerBallot, "key %.80q, ballot %s, first %s, then %s", r.Key, b, e, r.Held.Entry)
	}
}

// isSameEntry compares the fields that every release stores and sends. A copy from an older member
// may lack others. If either is a stub, it compares the lengths of the values.
func isSameEntry(a, b *paxos.Entry) bool {
	isSameValue := a.Value == b.Value || (a.IsStub() || b.IsStub()) && a.ValueBytes() == b.ValueBytes()
	return a.Rev == b.Rev && a.Prev == b.Prev && a.Tombstone == b.Tombstone && (a.Tombstone || isSameValue)
}

// assertSuperseded checks that the provisional vote of a key, if any, may be removed.
func (a *Acceptor) assertSuperseded(key paxos.Key) {
	if r := a.read(key); r != nil && r.provisional != nil && r.held.Ballot.Less(r.provisional.Entry.Rev) {
		paxos.Violated(paxos.ProvisionalVoteStays, "key %.80q, entry %s, vote at %s", key, r.provisional.Entry, r.held.Ballot)
	}
}

// assertDrop checks that a record has no live entry, and that the floor has taken over its promise.
func (a *Acceptor) assertDrop(key paxos.Key) {
	if e := a.Entry(key); e.Live() {
		paxos.Violated(paxos.LiveEntryStays, "key %.80q, entry %s", key, e)
	}
	promised, _ := a.ballots(key)
	if floor := a.locate(key).slot.floor; floor.Less(promised) {
		paxos.Violated(paxos.PromiseNeverFalls, "key %.80q, from %s to the floor %s", key, promised, floor)
	}
}

func (a *Acceptor) assertSlot(next *paxos.SlotState) {
	s := a.slot(next.Slot)
	if next.Floor.Less(s.floor) {
		paxos.Violated(paxos.PromiseNeverFalls, "floor of slot %d, from %s to %s", next.Slot, s.floor, next.Floor)
	}
	if next.Collected.Less(s.collected) {
		paxos.Violated(paxos.CollectedNeverFalls, "slot %d, from %s to %s", next.Slot, s.collected, next.Collected)
	}
}
