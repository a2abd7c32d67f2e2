package acceptor

import (
	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Acceptor holds what one node promised and accepted for every key, with the ties. It
// ignores epochs: the Replica in front of it passes on only messages of its
// configuration's epoch, and only while it may vote.
//
// Invariant: an answer is put out only after the state that it reports has been set, in
// the same step.
type Acceptor struct {
	self paxos.NodeID
	// slots are created when they are needed.
	slots [paxos.Slots]*slot
	// records are those of all slots, by slot modulo groups. They are created when they are
	// needed, too.
	records [groups]*records
	open    openRecords
	ties    ties
	// pendingErasures is for Down.
	pendingErasures []Erasure
	tombstones      tombstones
	sweeps          uint32
	// promises is how many records have no entry.
	promises int
	// proposers are those of the packed records.
	proposers proposers
	// spare are records that are not needed any more, to be used again.
	spare containers.FreeList[record]
	// changes is for watches; see inventory.go.
	changes *changeLog
	counter *paxos.Counter
	// reserved is up to which counter promises take no write, and least is promised for every
	// key: see PromiseBelow.
	reserved      uint64
	promisedBelow paxos.Ballot
	// suspicion is Timing.Suspicion.
	suspicion int64
	// last is the place of the key that was looked up last, because a step looks it up
	// several times.
	last location
}

// NewAcceptor starts with no records.
func NewAcceptor(self paxos.NodeID) *Acceptor {
	return &Acceptor{self: self, ties: newTies(self.Name), counter: new(paxos.Counter),
		proposers: newProposers(), suspicion: paxos.MaxSuspicion}
}

// Step answers a message of the epoch of cfg. now is in milliseconds since 1970
// UTC.
func (a *Acceptor) Step(now int64, cfg *paxos.Config, from paxos.NodeID, m paxos.Body, out *paxos.Output) {
	var reply paxos.Body
	switch m := m.(type) {
	case paxos.Prepare:
		reply = a.prepare(now, cfg, m, out)
	case paxos.Accept:
		reply = a.accept(cfg, m, out)
	case paxos.Query:
		reply = a.Answer(now, cfg, m)
	case paxos.Inspect:
		reply = paxos.Inspected{Key: m.Key, Round: m.Round, Tie: a.ties.worst(now, m.Ties)}
		if m.Key != "" { // requests for holders have no key, and belong to no round
			a.recordSuspicions(now, m.Ties, m.Round)
		}
	case paxos.Collect:
		a.collect(cfg, m, out)
	case paxos.Chosen:
		a.chosen(cfg, m, out)
	}
	if reply != nil {
		a.send(cfg, from, reply, out)
	}
}

func (a *Acceptor) send(cfg *paxos.Config, to paxos.NodeID, m paxos.Body, out *paxos.Output) {
	out.Messages = append(out.Messages, paxos.Envelope{From: a.self, To: to, Cluster: cfg.Cluster, Epoch: cfg.Epoch, Body: m})
}

// prepare is phase 1: promise to accept nothing below the ballot, and report what was
// accepted so far [Paxos Made Simple, section 2.2, P1a].
func (a *Acceptor) prepare(now int64, cfg *paxos.Config, m paxos.Prepare, out *paxos.Output) paxos.Body {
	b := m.Opens()
	if p := a.Promised(m.Key); !p.Less(b) {
		return paxos.Nack{Key: m.Key, Ballot: b, Promised: p}
	}
	if m.Entry != nil && a.canVoteFast(now, m) {
		a.Vote(cfg, m.Key, b, m.Entry, out)
		return paxos.Accepted{Key: m.Key, Ballot: b}
	}
	return a.Promise(now, cfg, m.Key, b, out)
}

// Promise promises a ballot for a key, and returns what the acceptor holds there. The caller has seen that no higher
// ballot is promised.
func (a *Acceptor) Promise(now int64, cfg *paxos.Config, key paxos.Key, b paxos.Ballot, out *paxos.Output) paxos.Promise {
	a.change(paxos.Write{Kind: paxos.WritePromise, Record: paxos.KeyRecord{Key: key, Promised: b}}, out)
	vote := a.report(now, cfg, a.read(key))
	if vote.Tie == paxos.Suspect {
		a.recordSuspicions(now, vote.Entry.Ties, vote.Entry.Rev.Counter)
	}
	return paxos.Promise{Key: key, Ballot: b, Vote: vote, Collected: a.locate(key).slot.collected}
}

// accept is phase 2: vote unless a higher ballot was promised [the same section].
func (a *Acceptor) accept(cfg *paxos.Config, m paxos.Accept, out *paxos.Output) paxos.Body {
	if p := a.Promised(m.Key); m.Ballot.Less(p) {
		return paxos.Nack{Key: m.Key, Ballot: m.Ballot, Promised: p}
	}
	a.Vote(cfg, m.Key, m.Ballot, m.Entry, out)
	return paxos.Accepted{Key: m.Key, Ballot: m.Ballot}
}

// Vote votes for an entry. The caller has seen that no higher ballot is promised.
func (a *Acceptor) Vote(cfg *paxos.Config, key paxos.Key, b paxos.Ballot, e *paxos.Entry, out *paxos.Output) {
	a.change(paxos.Write{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{Key: key, Promised: b,
		Held: paxos.Held{Ballot: b, Entry: e, Epoch: cfg.Epoch, Own: true}}}, out)
	if c := (paxos.Chosen{Key: key, Ballot: b}); a.locate(key).slot.early == c {
		a.chosen(cfg, c, out)
	}
}

// canVoteFast says whether this acceptor knows nothing newer than the node of a fast put. It
// must hold nothing later than what the entry replaces. If the entry replaces nothing, it
// must also have collected nothing later than the entry's After. Without that second
// condition, a member that was just added could make a put take effect twice.
//
// If that node only suspects what the entry replaces, this acceptor has to hold the same, and to
// suspect it, too: then two do, which are a quorum.
func (a *Acceptor) canVoteFast(now int64, m paxos.Prepare) bool {
	r := a.read(m.Key)
	switch {
	case r != nil && m.Over.Less(r.held.Ballot):
		return false
	case m.Suspects() && now-int64(m.Entry.Rev.Counter/paxos.Micro) > a.suspicion: // it came late: see Proposer.view
		return false
	case m.Suspects():
		if r != nil && r.held.Entry.Live() {
			a.recordSuspicions(now, r.held.Entry.Ties, r.held.Entry.Rev.Counter)
		}
		return r != nil && r.held.Entry.Live() && r.held.Entry.Rev == m.Entry.Prev && a.ties.worst(now, r.held.Entry.Ties) != paxos.Holds
	}
	return !m.Entry.Prev.IsZero() || !m.Entry.After.Less(a.locate(m.Key).slot.collected)
}

// SetSuspicion tells for how many milliseconds the suspicion of another member may be shared.
func (a *Acceptor) SetSuspicion(ms int64) { a.suspicion = ms }

// AdoptCollected takes over what another acceptor has collected. Otherwise this node's fast puts
// would get no votes until the next collect in the slot.
func (a *Acceptor) AdoptCollected(p paxos.Promise, out *paxos.Output) {
	a.changeSlot(paxos.SlotOf(p.Key), paxos.Ballot{}, p.Collected, out)
}

// setHeld changes the content of r to h, and updates the watched ties.
func (a *Acceptor) setHeld(r *record, h paxos.Held, out *paxos.Output) {
	key, old := r.key, r.held.Entry
	if old == nil && h.Entry != nil {
		a.promises--
	}
	r.held, r.final = h, r.final && h.Entry != nil && old.Rev == h.Entry.Rev
	if h.Entry != nil && h.Entry.Tombstone {
		a.tombstones.add(r, a.sweeps)
	} else if r.tombstone != 0 {
		a.tombstones.remove(r)
	}
	if old.Live() && h.Entry.Live() && old.Rev == h.Entry.Rev {
		return
	}
	a.changes.add(key, h.Entry)
	if h.Entry != nil && len(h.Entry.Ties) > 0 { // before the old ones are released: some may be in both
		a.ties.watch(key, h.Entry, out)
	}
	if old != nil && len(old.Ties) > 0 {
		a.ties.unwatch(key, old, h.Entry, out)
	}
}

// report is the content of a record for an answer in the epoch of cfg: what was accepted before the
// last reset counts as a copy.
func (a *Acceptor) report(now int64, cfg *paxos.Config, r *record) paxos.Vote {
	if r == nil || r.held.Entry == nil {
		return paxos.Vote{}
	}
	v := paxos.Vote{Ballot: r.held.Ballot, Entry: r.held.Entry, Own: r.held.Own && r.held.Epoch >= cfg.Reset.Epoch}
	if v.Entry.Live() {
		v.Tie = a.ties.worst(now, v.Entry.Ties)
	}
	return v
}

// Answer says what the acceptor holds for a key, without a promise.
func (a *Acceptor) Answer(now int64, cfg *paxos.Config, m paxos.Query) paxos.Answer {
	r := a.read(m.Key)
	ans := paxos.Answer{Key: m.Key, Round: m.Round, Vote: a.report(now, cfg, r), Record: r != nil || a.hasUnrecordedPromises(), Promised: a.Promised(m.Key)}
	if ans.Vote.Entry == nil {
		ans.Floor = ans.Promised
	} else if m.Round&paxos.BallotOnly != 0 && ans.Vote.Entry.Live() {
		ans.Vote.Entry = nil
	}
	return ans
}

// collect deletes the tombstone that was accepted at the ballot, unless something later
// is promised: a running round may have been told about this tombstone, and about an
// older one elsewhere. The floor takes over the promise, so that no old message finds the
// key open below it.
func (a *Acceptor) collect(cfg *paxos.Config, m paxos.Collect, out *paxos.Output) {
	r := a.read(m.Key)
	if r == nil || r.held.Entry == nil || !r.held.Entry.Tombstone || r.held.Ballot != m.Ballot || m.Ballot.Less(a.Promised(m.Key)) {
		return
	}
	a.changeSlot(paxos.SlotOf(m.Key), m.Ballot, m.Ballot, out)
	// Every member held it, so it was chosen, although the message about that may be
	// lost.
	out.Learned = append(out.Learned, paxos.Learned{Cluster: cfg.Cluster, Key: m.Key, Entry: r.held.Entry, Collected: true})
	a.change(paxos.Write{Kind: paxos.WriteDrop, Record: paxos.KeyRecord{Key: m.Key}}, out)
}

// chosen learns that the entry held at the ballot was chosen. Messages may overtake each
// other, so if the entry is not accepted yet, the news is kept until then.
func (a *Acceptor) chosen(cfg *paxos.Config, m paxos.Chosen, out *paxos.Output) {
	r := a.read(m.Key)
	if r == nil || r.held.Ballot.Less(m.Ballot) {
		a.locate(m.Key).slot.early = m
		out.Missed = append(out.Missed, m)
		return
	}
	if r.held.Ballot != m.Ballot {
		return
	}
	e := r.held.Entry
	final := e.Live() && len(e.Ties) == 0
	if final && !r.final {
		a.modify(m.Key).final = true
	}
	if final {
		a.pack(m.Key)
	}
	out.Learned = append(out.Learned, paxos.Learned{Cluster: cfg.Cluster, Key: r.key, Entry: e, Final: final})
}

// Final is the entry that key holds for ever, or nil if this acceptor does not know of
// one.
func (a *Acceptor) Final(key paxos.Key) *paxos.Entry {
	if r := a.read(key); r != nil && r.final {
		return r.held.Entry
	}
	return nil
}

// ShareCounter makes the acceptor record the ballots that it meets in a counter from which a proposer draws.
func (a *Acceptor) ShareCounter(c *paxos.Counter) { a.counter = c }

// record is what an acceptor keeps for a key. Invariants:
//
//  1. promised never falls, and is at or above held.Ballot.
//  2. held.Ballot never falls. The exception is a collect, which deletes the record and
//     leaves the floor of its slot at or above promised.
type record struct {
	// key is the only copy of the key on this node; everything refers to it.
	key      paxos.Key
	promised paxos.Ballot
	held     paxos.Held
	// final says that the entry is known to be chosen and has no ties, so the key holds
	// it for ever.
	final bool
	// tombstone is its place among the tombstones, from 1; 0 if it holds none.
	tombstone uint32
}

// This is how the records of an acceptor change.

// change carries out a write and puts it out. Records and slots change in no other way,
// so the stored state always matches.
func (a *Acceptor) change(w paxos.Write, out *paxos.Output) {
	a.apply(w, out)
	if w.Kind != paxos.WritePromise || !a.Reserves(w.Record.Promised) {
		out.Writes = append(out.Writes, w)
	}
}

func (a *Acceptor) apply(w paxos.Write, out *paxos.Output) {
	a.counter.Observe(w.Record.Promised)
	switch w.Kind {
	case paxos.WritePromise:
		r := a.modify(w.Record.Key)
		if r.promised = w.Record.Promised; r.final {
			a.pack(w.Record.Key)
		}
	case paxos.WriteRecord:
		r := a.modify(w.Record.Key)
		r.promised = w.Record.Promised
		a.setHeld(r, w.Record.Held, out)
	case paxos.WriteDrop:
		a.drop(w.Record.Key, out)
	case paxos.WriteSlot:
		s := a.slot(w.Slot.Slot)
		s.floor, s.collected = w.Slot.Floor, w.Slot.Collected
		a.counter.Observe(w.Slot.Floor)
	case paxos.WriteDisown:
		a.demoteVotes()
	case paxos.WriteWipe:
		a.wipe(out)
	}
}

func (a *Acceptor) demoteVotes() {
	a.last = location{} // it may be a copy of a packed record
	for _, g := range a.records {
		if g != nil {
			g.demoteVotes()
		}
	}
}

// changeSlot raises the values for all keys of a slot.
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
	}
	return true
}

// Load applies one write of an earlier life.
func (a *Acceptor) Load(w paxos.Write) {
	var out paxos.Output // the monitor gets all ties from Watched later
	a.apply(w, &out)
	if w.Kind == paxos.WriteRecord {
		a.pack(w.Record.Key)
	}
}

// Writes yields writes that give the current content, slot by slot the floor and the records.
func (a *Acceptor) Writes(yield func(paxos.Write) bool) {
	for i, s := range a.slots {
		if s != nil && !a.slotWrites(i, yield) {
			return
		}
	}
}

// A promise has to outlive a restart, but it need not be written by itself. A node with a disk
// reserves ballots: it writes a counter that is some seconds ahead. Every ballot below it can then
// be promised for any key without another write, because a life that finds the counter on the disk
// takes all of them for promised, for every key. So it may promise more than its earlier lives did,
// as an acceptor always may, and never less.

// Reserves says whether a promise of b takes no write.
func (a *Acceptor) Reserves(b paxos.Ballot) bool { return b.Counter < a.reserved }

// PromiseBelow promises, for every key, all ballots whose counters are below reserved: earlier lives of this
// node, or of one whose state it merges, may have promised any of them.
func (a *Acceptor) PromiseBelow(reserved uint64) {
	a.promisedBelow = paxos.MaxBallot(a.promisedBelow, paxos.Ballot{Counter: reserved})
	a.counter.Observe(a.promisedBelow)
}

// hasUnrecordedPromises says that earlier lives may have promised any key without a record that tells of it. So
// where there is no record, this member does not claim to have collected a tombstone. Otherwise one
// could be collected that was never chosen.
func (a *Acceptor) hasUnrecordedPromises() bool { return !a.promisedBelow.IsZero() }

// mergedFloor is the floor of a slot for a member that merges it, without a proposer if that member has to
// take over what was reserved.
func (a *Acceptor) mergedFloor(s *slot) paxos.Ballot {
	if !a.hasUnrecordedPromises() {
		return s.floor
	}
	return paxos.Ballot{Counter: max(a.promisedBelow.Counter, s.floor.Counter+1)}
}

// SetReserved records that a reservation is on the disk: promises of ballots with lower counters take no write.
func (a *Acceptor) SetReserved(counter uint64) { a.reserved = counter }

// Reservation is the counter below which earlier lives may have promised everything.
func (a *Acceptor) Reservation() uint64 { return a.promisedBelow.Counter }
