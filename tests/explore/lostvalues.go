package explore

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// An acceptor may lose the value of its vote at any time, and regain it at any time. Meanwhile it
// reports a lost entry. The simulator covers the fetches that precede that.

func lostValueRuns() []*Run {
	runs := []*Run{
		{Name: "lost-reads", What: "a put, then a get or an erasure; queries",
			Ballots: 2, Ops: "g", OpsAt: map[int]string{1: "p"}, Read: true, MinStates: 6000},
		{Name: "lost-rounds", What: "a swap, then a get, a swap, a settle or a re-accept; no tie ends",
			Ballots: 3, Live: true, TiesHold: true, Ops: "gwsa", OpsAt: map[int]string{2: "W"}, MinStates: 5800},
		{Name: "lost-permanent", What: "a delete or a settle of a permanent entry, then a put, a get or a delete",
			Ballots: 3, Live: true, Permanent: true, Ops: "ngD", OpsAt: map[int]string{2: "Ds"}, MinStates: 4300},
		{Name: "lost-retry", What: "a put, a put or a get, the put of ballot 1 again; no tie ends",
			Ballots: 3, TiesHold: true, Ops: "p", OpsAt: map[int]string{2: "pg"}, RetryOf: [maxBallots + 1]int{3: 1}, MinStates: 24000},
		{Name: "lost-merge", What: "one replace with a full merge; one put",
			Ballots: 1, Steps: []string{"r"}, Ops: "n", MinStates: 1200},
		{Name: "lost-pass", What: "one replace with a pass, and anti-entropy; one put",
			Ballots: 1, Steps: []string{"r"}, Passes: "mr", Ops: "n", MinStates: 4900},
		{Name: "lost-3", What: "three ballots of any operation; collects", Long: true,
			Ballots: 3, Ops: "pngeca", Collect: true, MinStates: 270000},
		{Name: "lost-swaps", What: "two ballots of any operation on a live entry; collects", Long: true,
			Ballots: 3, Live: true, Ops: "pgewWda", Collect: true, MinStates: 16000},
		{Name: "lost-fast", What: "two ballots of any operation on a live entry, fast or not", Long: true,
			Ballots: 3, Live: true, Ops: "pgwWd", Fast: 0b1100, MinStates: 175000},
		{Name: "lost-settle", What: "a swap or a delete, a settle, any operation", Long: true,
			Ballots: 4, Live: true, Ops: "pgwa", OpsAt: map[int]string{2: "WD", 3: "s"}, MinStates: 380000},
		{Name: "lost-swap-retry", What: "a swap, any operation, that swap again", Long: true,
			Ballots: 4, Live: true, Ops: "wWdg", OpsAt: map[int]string{2: "W", 4: "W"}, RetryOf: [maxBallots + 1]int{4: 2}, MinStates: 80000},
		{Name: "lost-attempts", What: "a put, a put or a get, the put of ballot 1 again on another node", Long: true,
			Ballots: 3, Ops: "p", OpsAt: map[int]string{2: "pg"}, RetryOf: [maxBallots + 1]int{3: 1}, Elsewhere: true, MinStates: 34000},
		{Name: "lost-replace", What: "one replace with a pass, and anti-entropy; two ballots of puts and gets", Long: true,
			Ballots: 2, Steps: []string{"r"}, Passes: "mr", Ops: "ng", MinStates: 440000},
	}
	for _, r := range runs {
		r.LoseValues = true
	}
	return runs
}

// loseValues emits the steps in which a node loses or regains the value of its vote. The returned
// emitter checks that no other step replaces a value by its lost entry.
func (m *model) loseValues(s *state, emit emitter) emitter {
	for i := range m.real {
		at := s.cols[i].replica()
		if e := m.heldEntry(at); e.IsLost() {
			m.emitNodeStep(s, i, m.replaceEntry(i, at, m.entry(s, number(e.Rev))), act(stRegain, i, 0, 0), emit)
		} else if e.Live() {
			m.emitNodeStep(s, i, m.replaceEntry(i, at, 0), act(stLose, i, 0, 0), emit)
		}
	}
	return func(n *state, a action, bad string) {
		for i := range m.real {
			old, e := m.heldEntry(s.cols[i].replica()), m.heldEntry(n.cols[i].replica())
			if bad == "" && e.IsLost() && old.Live() && !old.IsLost() && old.Rev == e.Rev {
				bad = fmt.Sprintf("lost: A%d overwrites the value of %s", i+1, name(old))
			}
		}
		emit(n, a, bad)
	}
}

// heldEntry returns the entry of the vote in a node's state, or nil.
func (a *nodes) heldEntry(id int) *paxos.Entry {
	if records := a.states.items[id].Keys.State.Records; len(records) > 0 {
		return records[0].Held.Entry
	}
	return nil
}

// replaceEntry gives the vote of node i the entry with a number, or loses its value if that is 0.
func (a *nodes) replaceEntry(i, id, entry int) int {
	return int(a.memoize(i, id, inReplace|entry, func() stepped {
		keys := a.states.at(id).Keys
		keys.State.Records = slices.Clone(keys.State.Records)
		held := &keys.State.Records[0].Held
		held.Entry = held.Entry.AsLost()
		if entry != 0 {
			held.Entry = a.entries.at(entry)
		}
		r := a.at(i, id)
		r.Acceptor.Restore(keys)
		return stepped{to: uint32(a.intern(i, r))}
	}).to)
}

// lostOrders extends the sequences of promises that have a lost entry, because the round may wait
// for the remaining members: those reject the ballot, or do not reply to any resend.
func (m *model) lostOrders(h replies, orders [][]input) [][]input {
	const resends = 5
	for _, w := range orders {
		if len(w) != m.configs.at(int(h.config)).quorum || !current(w).Entry.IsLost() {
			continue
		}
		orders = append(orders, slices.Concat(w, make([]input, resends)))
		for j := range m.real {
			if h.refuses>>j&1 == 1 && !slices.ContainsFunc(w, func(x input) bool { return x.from == j }) {
				orders = append(orders, append(slices.Clone(w), refusal(int(h.ballot), j)))
			}
		}
	}
	return orders
}

// lostVariants adds, if the latest entry is lost, the operations that return no value, and those
// that have abandoned an earlier round for lack of one.
func lostVariants(all []history, inputs []input) []history {
	isLatestLost := func(w input) bool {
		return hasLostEntry(w) && w.body.(paxos.Promise).Vote.Ballot == current(inputs).Ballot
	}
	if !slices.ContainsFunc(inputs, isLatestLost) {
		return all
	}
	for _, t := range all {
		t.req.WithoutValue = true
		all = append(all, t)
	}
	for _, t := range all {
		t.needsValue = true
		all = append(all, t)
	}
	return all
}

func hasLostEntry(w input) bool {
	p, ok := w.body.(paxos.Promise)
	return ok && p.Vote.Entry.IsLost()
}

// abandonRound makes an operation abandon its first round for lack of a value, and open ballot b.
func (d *driver) abandonRound(b int) {
	first, _, _ := last[paxos.Prepare](d)
	d.out.Reset()
	*d.counter = paxos.Counter{}
	d.counter.Observe(paxos.Ballot{Counter: ballot(b).Counter - 1})
	oldest := paxos.Ballot{Counter: 1, Proposer: proposerID(0)}
	vote := paxos.Vote{Ballot: oldest, Entry: &paxos.Entry{Rev: oldest, StubBytes: 1}}
	for _, from := range d.cfg.Acceptors()[:d.cfg.Size/2+1] {
		d.receive(from, paxos.Promise{Key: key, Ballot: first.Ballot, Vote: vote})
	}
}

// withoutLostPromises returns a history without its promises of lost entries whose value no other
// promise has, and reports whether the rest are a quorum. A round may ignore any promise.
func (t history) withoutLostPromises() (rest history, isQuorum bool) {
	rest = t.with()
	rest.inputs = slices.DeleteFunc(rest.inputs, t.lacksValue)
	return rest, len(rest.promises()) >= t.cfg.Size/2+1
}

// promises returns the promises of a history.
func (t history) promises() (all []paxos.Promise) {
	for _, w := range t.inputs {
		if p, ok := w.body.(paxos.Promise); ok {
			all = append(all, p)
		}
	}
	return all
}

// hasValue reports whether the request or a promise of a history has the value of a rev.
func (t history) hasValue(rev paxos.Rev) bool {
	return slices.Contains(t.req.Sent, rev) || slices.ContainsFunc(t.promises(), func(p paxos.Promise) bool {
		return p.Vote.Entry.Live() && p.Vote.Entry.Rev == rev && !p.Vote.Entry.IsLost()
	})
}

// lacksValue reports whether an input is a promise of an entry whose value no promise has.
func (t history) lacksValue(w input) bool {
	return hasLostEntry(w) && !t.hasValue(w.body.(paxos.Promise).Vote.Entry.Rev)
}

// checkLostProposal checks that a lost entry is re-accepted only if every quorum lacks a value, and
// that a permanent entry is deleted only if every member lacks its value. A member that has not
// replied may have the value of any earlier entry.
func checkLostProposal(t history, e *paxos.Entry) string {
	hasAll := len(t.promises()) == len(t.cfg.Seats)
	if cur := current(t.inputs).Entry; cur.Live() && len(cur.Ties) == 0 && e.Prev == cur.Rev && e.Rev == ballot(t.b) {
		if !hasAll || t.hasValue(cur.Rev) {
			return fmt.Sprintf("lost: P%d deletes the permanent entry %s, whose value a member may have", t.b, name(cur))
		}
	}
	others := len(t.cfg.Seats)
	for _, w := range t.inputs {
		if t.lacksValue(w) && (hasAll || w.body.(paxos.Promise).Vote.Entry.Rev == e.Rev) {
			others--
		}
	}
	if e.IsLost() && others >= t.cfg.Size/2+1 {
		return fmt.Sprintf("lost: P%d re-accepts %s, although a quorum may have a value", t.b, name(e))
	}
	return ""
}

// checkLostResult checks the value in a result, and the cause of one of the kind paxos.Damaged.
func (m *model) checkLostResult(s *state, who string, a answer) string {
	switch r := a.result; {
	case r.Kind == paxos.Found && r.Entry.IsLost():
		return fmt.Sprintf("lost: %s: %v, which has no value", who, a)
	case r.Kind == paxos.Found && !r.Entry.IsStub() && r.Entry.Value != m.valueOf(s, number(r.Entry.Rev)):
		return fmt.Sprintf("answer: %s: %v with the value %q", who, a, r.Entry.Value)
	case r.Kind == paxos.Damaged && a.denies() && m.highestChosen(s) <= m.run.first():
		return fmt.Sprintf("retry: %s: %v, although its entry may still be chosen", who, a)
	case r.Kind == paxos.Damaged && !r.Entry.IsLost():
		return fmt.Sprintf("lost: %s: %v, although %s is not lost", who, a, name(r.Entry))
	}
	return ""
}

// valueOf returns the value that was proposed with a rev.
func (m *model) valueOf(s *state, rev int) paxos.Value { return m.fact(m.entry(s, rev)).value }

// isSameEntry reports whether two entries are equal, apart from a lost value.
func (a *nodes) isSameEntry(x, y *paxos.Entry) bool {
	if x.Live() && y.Live() && (x.IsLost() || y.IsLost()) {
		x, y = x.AsLost(), y.AsLost()
	}
	return a.entry(x) == a.entry(y)
}
