package acceptor

import (
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
	"github.com/paxoskv/paxoskv/internal/paxos/ties"
)

// Acceptor stores one node's promises and votes for all keys. It does not check epochs:
// machine.Replica passes it only messages of the current epoch, and only while the member may vote.
//
// Invariant: a reply is output only after the state that it reports has been set, in the same step.
type Acceptor struct {
	// Ties watches the ties of the accepted entries, and has their states for the replies.
	Ties ties.Tracker

	self paxos.NodeID
	// slots are allocated on demand.
	slots [paxos.Slots]*slot
	// records has the records of all slots, indexed by slot modulo groups, and allocated on demand.
	records [groups]*records
	open    openRecords
	stubs   stubs
	usage   capacity.Usage
	// liveKeys has the number of live entries of each bucket that has any, by its prefix.
	liveKeys containers.Map[paxos.Key, *int]
	// tombstones lists the records whose entry is a tombstone, and promises those without an entry:
	// see garbage.go.
	tombstones, promises recordList
	sweeps               uint32
	// unswept is the number of records at the start of promises that the current sweep has yet to
	// examine.
	unswept int
	// uncommitted has the keys with a provisional vote, and the sweep count at which each was cast.
	uncommitted containers.Map[paxos.Key, uint32]
	// intents has the accepted entries that are intents, so that those of failed transactions are
	// found without a scan.
	intents containers.Map[paxos.Key, *paxos.Entry]
	// droppedPromises is set once DropPromise has deleted a record.
	droppedPromises bool
	// dictionary is that of the packed records.
	dictionary dictionary
	// recent has the keys of up to maxRecent mutable records that wait to be packed, oldest first.
	recent    containers.Queue[paxos.Key]
	maxRecent int
	// spare has unused records for reuse.
	spare containers.FreeList[record]
	// changes is the change log that serves watches: see inventory.go.
	changes *changeLog
	// indexes serve listings by prefix: see index.go.
	indexes indexes
	counter *paxos.Counter
	// applied and served count the writes and the requests of this incarnation.
	applied, served uint64
	// digest is that of all entries, and promiseBound the result of PromiseBound.
	digest       paxos.Digest
	promiseBound uint64
	// reserved is the ballot counter below which a promise needs no write. promisedBelow is the
	// minimum promise for every key: see PromiseBelow.
	reserved      uint64
	promisedBelow paxos.Ballot
	// last caches the latest key lookup, because a step looks up its key several times.
	last location
}

// NewAcceptor returns an empty acceptor for the member self.
func NewAcceptor(self paxos.NodeID) *Acceptor {
	return &Acceptor{self: self, Ties: ties.MakeTracker(self.Name), counter: new(paxos.Counter), stubs: stubs{inlineBytes: paxos.DefaultTiming.InlineBytes},
		dictionary: newDictionary(), maxRecent: max(paxos.DefaultTiming.OpenRecords, 0)}
}

// Step handles a message of the epoch of cfg, and outputs the reply. now is in milliseconds since
// 1970 UTC.
func (a *Acceptor) Step(now int64, cfg *paxos.Config, from paxos.NodeID, m paxos.Body, out *paxos.Output) {
	a.served++
	var reply paxos.Body
	switch m := m.(type) {
	case paxos.Prepare:
		reply = a.prepare(now, cfg, m, out)
	case paxos.Accept:
		reply = a.accept(cfg, m, out)
	case paxos.Query:
		reply = a.Answer(now, cfg, m)
	case paxos.Inspect:
		reply = paxos.Inspected{Key: m.Key, Round: m.Round, Tie: a.Ties.Worst(now, m.Ties)}
		a.Ties.RecordSuspicions(now, m.Ties, m.Round)
	case paxos.Heartbeat:
		reply = paxos.HeartbeatReply{ID: m.ID, Tie: a.Ties.Worst(now, m.Ties)}
	case paxos.RangeRequest:
		reply = a.Range(m)
	case paxos.CountRequest:
		reply = a.Count(now, cfg, m)
	case paxos.Survey:
		reply = a.Survey(now, cfg, m)
	case paxos.Collect:
		a.collect(cfg, m, out)
	case paxos.Chosen:
		a.chosen(cfg, m, out)
	case paxos.Commit:
		reply = a.commit(cfg, m, out)
	}
	if reply != nil {
		a.send(cfg, from, reply, out)
	}
}

func (a *Acceptor) send(cfg *paxos.Config, to paxos.NodeID, m paxos.Body, out *paxos.Output) {
	out.Send(cfg, a.self, to, m)
}

// prepare is phase 1: promise to accept nothing below the ballot, and report what was
// accepted so far [Paxos Made Simple, section 2.2, P1a].
func (a *Acceptor) prepare(now int64, cfg *paxos.Config, m paxos.Prepare, out *paxos.Output) paxos.Body {
	b := m.Ballot
	if p := a.Promised(m.Key); !p.Less(b) {
		return paxos.Nack{Key: m.Key, Ballot: b, Promised: p}
	}
	if m.Entry != nil && a.canVoteFast(now, m) {
		if m.Provisional {
			return a.voteProvisionally(now, cfg, m, out)
		}
		a.Vote(cfg, m.Key, b, m.Entry, out)
		return paxos.Accepted{Key: m.Key, Ballot: b}
	}
	if !m.AllowsStub && !a.RequireValue(m.Key) {
		return nil
	}
	return a.Promise(now, cfg, m.Key, b, out)
}

// Promise promises ballot b for a key and returns the promise, with the current vote, which has a
// stub if its value is evicted. The caller must have checked that b is above the key's promise.
func (a *Acceptor) Promise(now int64, cfg *paxos.Config, key paxos.Key, b paxos.Ballot, out *paxos.Output) paxos.Promise {
	a.change(paxos.Write{Kind: paxos.WritePromise, Record: paxos.KeyRecord{Key: key, Promised: b}}, out)
	vote := a.report(now, cfg, a.read(key))
	vote.Entry = a.WholeOrStub(key, vote.Entry)
	if vote.Tie == paxos.Suspect {
		a.Ties.RecordSuspicions(now, vote.Entry.Ties, vote.Entry.Rev.Counter)
	}
	if v := vote.Provisional; v != nil && v.Tie == paxos.Suspect {
		a.Ties.RecordSuspicions(now, v.Entry.Ties, v.Entry.Rev.Counter)
	}
	return paxos.Promise{Key: key, Ballot: b, Vote: vote, Collected: a.locate(key).slot.collected}
}

// accept is phase 2: vote unless a higher ballot was promised [the same section].
func (a *Acceptor) accept(cfg *paxos.Config, m paxos.Accept, out *paxos.Output) paxos.Body {
	if p := a.Promised(m.Key); m.Ballot.Less(p) {
		return paxos.Nack{Key: m.Key, Ballot: m.Ballot, Promised: p}
	}
	if !a.RequireOwnValue(m.Key, m.Entry) {
		return nil
	}
	a.Vote(cfg, m.Key, m.Ballot, m.Entry, out)
	return paxos.Accepted{Key: m.Key, Ballot: m.Ballot}
}

// Vote accepts e at ballot b. The caller must have checked that no higher ballot is promised.
func (a *Acceptor) Vote(cfg *paxos.Config, key paxos.Key, b paxos.Ballot, e *paxos.Entry, out *paxos.Output) {
	a.change(paxos.Write{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{Key: key, Promised: b,
		Held: paxos.Held{Ballot: b, Entry: e, Epoch: cfg.Epoch, Own: true}}}, out)
	if c := a.locate(key).slot.early; c != nil && c.Ballot == b && c.Key == key {
		a.chosen(cfg, *c, out)
	}
}

// canVoteFast reports whether this acceptor may vote for the entry in a fast Prepare, because it
// has nothing newer than the proposer's node. It must have no provisional vote and no promise above
// the entry's rev, and its vote must not be above the ballot of the entry being replaced. If the
// entry replaces nothing, the acceptor must also have collected nothing above the entry's After;
// otherwise a newly added member could make a put take effect twice.
//
// If the proposer's node only suspects the entry being replaced, this acceptor must store the same
// entry and suspect it too. The voters and the proposer's node are then a quorum of suspicions.
//
// A swap or delete gets no vote from an acceptor that knows a tie of its own entry to be gone: an
// ordinary round would find that entry erasable.
func (a *Acceptor) canVoteFast(now int64, m paxos.Prepare) bool {
	r := a.read(m.Key)
	switch {
	case r != nil && r.provisional != nil:
		return false
	case m.Provisional && m.Entry.Rev.Less(a.Promised(m.Key)):
		return false
	case r != nil && m.Over.Less(r.held.Ballot):
		return false
	case m.Entry.Lineage != nil && r != nil && r.held.Entry.Live() && a.Ties.Worst(now, r.held.Entry.Ties) == paxos.Gone:
		return false
	case m.Suspects && now-int64(m.Entry.Rev.Counter/paxos.Micro) > a.Ties.Window(): // outside the suspicion window
		return false
	case m.Suspects:
		if r != nil && r.held.Entry.Live() {
			a.Ties.RecordSuspicions(now, r.held.Entry.Ties, r.held.Entry.Rev.Counter)
		}
		return r != nil && r.held.Entry.Live() && r.held.Entry.Rev == m.Entry.Prev && a.Ties.Worst(now, r.held.Entry.Ties) != paxos.Holds
	}
	return !m.Entry.Prev.IsZero() || !m.Entry.After.Less(a.locate(m.Key).slot.collected)
}

// PeerDown records that the connection to a node is lost, drops the node's long polls, and restarts
// the sweep to find the ties that are now suspect.
func (a *Acceptor) PeerDown(now int64, name string, out *paxos.Output) {
	a.changes.polls.removeNode(name)
	a.Ties.NodeDown(name)
	a.Ties.RestartSweep()
	a.Ties.Sweep(now, a, out)
}

// AdoptCollected raises the slot's collected ballot to the one in another acceptor's promise.
// Otherwise this node's fast puts would get no votes until the next collect in the slot.
func (a *Acceptor) AdoptCollected(p paxos.Promise, out *paxos.Output) {
	a.RaiseCollected(paxos.SlotOf(p.Key), p.Collected, out)
}

// setHeld sets the vote of r to h, and updates the record lists, the change log and the watched
// ties.
func (a *Acceptor) setHeld(r *record, h paxos.Held, out *paxos.Output) {
	key, old := r.key, r.held.Entry
	a.followVote(r, h.Entry)
	a.retireValue(r, h.Entry)
	h.Entry = a.stubFor(key, h.Entry)
	a.account(key, r.held, h)
	a.unlist(r)
	r.held, r.final = h, r.final && h.Entry != nil && old.Rev == h.Entry.Rev
	a.enlist(r)
	if h.Entry.IsIntent() {
		a.intents.Set(key, h.Entry)
	} else if old.IsIntent() {
		a.intents.Delete(key)
	}
	if old.Live() && h.Entry.Live() && old.Rev == h.Entry.Rev {
		return
	}
	if h.Entry == nil || !r.provisional.IsAt(h.Entry.Rev) { // otherwise it is logged and watched already
		a.changes.add(key, h.Entry)
		if h.Entry != nil && len(h.Entry.Ties) > 0 { // before unwatching the old ties, because the entries may share some
			a.Ties.Watch(key, h.Entry, out)
		}
	}
	if old != nil && len(old.Ties) > 0 {
		a.Ties.Unwatch(key, old, out, r.held.Entry, r.provisional.Proposed())
	}
}

// collect deletes the tombstone accepted at m.Ballot, unless a higher ballot is promised: the round
// of that ballot may have seen this tombstone, and an older one on another member. The slot's floor
// takes over the promise, so that delayed messages with lower ballots are still rejected.
func (a *Acceptor) collect(cfg *paxos.Config, m paxos.Collect, out *paxos.Output) {
	r := a.read(m.Key)
	if r == nil || r.held.Entry == nil || !r.held.Entry.Tombstone || r.held.Ballot != m.Ballot || m.Ballot.Less(a.Promised(m.Key)) {
		return
	}
	a.changeSlot(paxos.SlotOf(m.Key), m.Ballot, m.Ballot, out)
	// Every member stored the tombstone, so it was chosen, even if the Chosen message was lost.
	out.Learned = append(out.Learned, paxos.Learned{Cluster: cfg.Cluster, Key: r.key, Entry: r.held.Entry, Collected: true})
	a.change(paxos.Write{Kind: paxos.WriteDrop, Record: paxos.KeyRecord{Key: m.Key}}, out)
}

// chosen learns that the entry accepted at m.Ballot was chosen. Messages may be reordered, so a
// Chosen that arrives before its Accept is kept, one per slot.
func (a *Acceptor) chosen(cfg *paxos.Config, m paxos.Chosen, out *paxos.Output) {
	r := a.read(m.Key)
	if r == nil || r.held.Ballot.Less(m.Ballot) {
		m.Key = paxos.Key(strings.Clone(string(m.Key))) // the decoder's copy shares its memory with other keys
		a.locate(m.Key).slot.early = new(m)
		out.Missed = append(out.Missed, m)
		return
	}
	if r.held.Ballot != m.Ballot {
		return
	}
	e := a.WholeOrStub(m.Key, r.held.Entry)
	final := e.Live() && len(e.Ties) == 0
	if final {
		a.markFinal(m.Key)
	}
	out.Learned = append(out.Learned, paxos.Learned{Cluster: cfg.Cluster, Key: r.key, Entry: e, Final: final})
}

// markFinal records that the permanent entry of a key is chosen, and packs it.
func (a *Acceptor) markFinal(key paxos.Key) {
	if !a.IsFinal(key) {
		open := a.modify(key)
		open.final = true
		a.forget(open)
	}
	a.pack(key)
}

// IsFinal reports whether the key's entry is permanent and known to be chosen. A damaged one is not
// final, because it can be deleted if it is lost.
func (a *Acceptor) IsFinal(key paxos.Key) bool {
	if a.stubs.damage.has(key) {
		return false
	}
	if at := a.locate(key); at.isPacked() {
		return at.has(rowFinal) // without decoding the row
	}
	r := a.read(key)
	return r != nil && r.final
}

// Final returns the key's entry if it IsFinal and is Resident, and nil otherwise.
func (a *Acceptor) Final(key paxos.Key) *paxos.Entry {
	if !a.IsFinal(key) {
		return nil
	}
	return a.Resident(key, a.WholeEntry(key))
}

// ShareCounter makes the acceptor record the ballots that it observes in c, so that the local
// proposer draws higher ones.
func (a *Acceptor) ShareCounter(c *paxos.Counter) { a.counter = c }

// record is an acceptor's state for one key. Invariants:
//
//  1. promised never decreases, and is at or above held.Ballot.
//  2. held.Ballot never decreases, except that a collect deletes the record.
//  3. A deleted record leaves the slot's floor at or above promised.
type record struct {
	// key is the node's only copy of the key string; other structures share it.
	key      paxos.Key
	promised paxos.Ballot
	held     paxos.Held
	// provisional is nil, or a vote at a ballot above held.Ballot: see provisional.go.
	provisional *paxos.ProvisionalVote
	// remembered is nil, or the last chosen entry: see remember.go.
	remembered *paxos.Entry
	// recent is set while the key is in Acceptor.recent.
	recent bool
	// final is set if the entry is known to be chosen and has no ties, so it never changes.
	final bool
	// listed is the record's 1-based index in Acceptor.tombstones or Acceptor.promises, or 0 if its
	// entry is live.
	listed uint32
}

// change applies a write and outputs it for persistence, unless it is a promise that the
// reservation covers. Every change to promises and votes goes through it, so the persistent state
// matches and assert.go sees it.
func (a *Acceptor) change(w paxos.Write, out *paxos.Output) {
	if held := &w.Record.Held; held.Entry.IsLost() {
		held.Entry = a.withOwnValue(w.Record.Key, held.Entry)
	}
	a.assertChange(&w)
	a.apply(w, out)
	if w.Kind != paxos.WritePromise || !a.Reserves(w.Record.Promised) {
		out.Writes = append(out.Writes, w)
	}
	if w.Kind == paxos.WriteRecord {
		a.dropSuperseded(w.Record.Key, out)
	}
}

// apply applies a write to the in-memory state.
func (a *Acceptor) apply(w paxos.Write, out *paxos.Output) {
	a.applied++
	a.observePromise(w.Record.Promised)
	switch w.Kind {
	case paxos.WritePromise:
		r := a.modify(w.Record.Key)
		a.enlistPromise(r)
		r.promised = w.Record.Promised
		if r.final {
			a.pack(w.Record.Key)
		}
		a.packLater(r)
	case paxos.WriteRecord:
		r := a.modify(w.Record.Key)
		r.promised = w.Record.Promised
		a.setHeld(r, w.Record.Held, out)
		a.packLater(r)
	case paxos.WriteProvisional:
		r := a.modify(w.Record.Key)
		a.setProvisional(r, w.Record.Provisional, out)
		a.packLater(r)
	case paxos.WriteDrop:
		a.drop(w.Record.Key, out)
	case paxos.WriteSlot:
		s := a.slot(w.Slot.Slot)
		s.floor, s.collected = w.Slot.Floor, w.Slot.Collected
		a.observePromise(w.Slot.Floor)
	case paxos.WriteDemoteVotes:
		a.demoteVotes()
	case paxos.WriteWipe:
		a.wipe(out)
	}
}

// observePromise records a promise for the local proposer and for PromiseBound. A promise without a
// proposer is a bound itself.
func (a *Acceptor) observePromise(b paxos.Ballot) {
	a.counter.Observe(b)
	if b.Proposer.Incarnation != 0 {
		b.Counter++
	}
	a.promiseBound = max(a.promiseBound, b.Counter)
}

func (a *Acceptor) demoteVotes() {
	for _, s := range &a.slots {
		if s != nil {
			s.oldest = 0
		}
	}
	a.last = location{} // it may be a copy of a packed record
	a.stubs.replaced.clear()
	for _, g := range a.records {
		if g != nil {
			g.demoteVotes()
		}
	}
}

// changeSlot raises a slot's floor and collected ballot to at least the given values.
func (a *Acceptor) changeSlot(index int, floor, collected paxos.Ballot, out *paxos.Output) {
	s := a.slot(index)
	floor, collected = paxos.MaxBallot(s.floor, floor), paxos.MaxBallot(s.collected, collected)
	if floor != s.floor || collected != s.collected {
		a.change(paxos.Write{Kind: paxos.WriteSlot, Slot: &paxos.SlotState{Slot: index, Floor: floor, Collected: collected}}, out)
	}
}

func (a *Acceptor) slotWrites(index int, yield func(paxos.Write) bool) bool {
	s := a.slots[index]
	if !s.floor.IsZero() || !s.collected.IsZero() {
		if !yield(paxos.Write{Kind: paxos.WriteSlot, Slot: &paxos.SlotState{Slot: index, Floor: s.floor, Collected: s.collected}}) {
			return false
		}
	}
	g := a.records[index%groups]
	for _, k := range g.smallest(index, "", unlimited) {
		r := g.at(k.at)
		if !yield(paxos.Write{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{Key: r.key, Promised: r.promised, Held: r.held}}) {
			return false
		}
		if r.provisional != nil && !yield(paxos.Write{Kind: paxos.WriteProvisional, Record: paxos.KeyRecord{Key: r.key, Provisional: r.provisional}}) {
			return false
		}
	}
	return true
}

// Load applies one persisted write of an earlier incarnation.
func (a *Acceptor) Load(w paxos.Write) {
	var out paxos.Output // discarded: the monitor gets all ties from Watched later
	a.apply(w, &out)
	switch w.Kind {
	case paxos.WriteRecord:
		a.pack(w.Record.Key)
		a.SetDurable(a.applied)
	case paxos.WritePromise:
		a.pack(w.Record.Key)
	}
}

// Writes yields a sequence of writes that reproduces the current state: each slot's floor, then its
// records, which may have stubs.
func (a *Acceptor) Writes(yield func(paxos.Write) bool) {
	for i, s := range a.slots {
		if s != nil && !a.slotWrites(i, yield) {
			return
		}
	}
}
