package explore

import (
	"cmp"
	"fmt"
	"math/bits"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// These checks implement the invariants of docs/internals/protocol.md independently of the core:
// they use only messages, votes and results. Each check returns a description of the violation, or
// "".

// quorum of three acceptors.
const quorum = 2

// checkAccept runs the checks of an Accept. The round may have decided without the promises that
// lack a value.
func (m *model) checkAccept(t history, a paxos.Accept) string {
	bad := cmp.Or(m.checkProposal(t, a), m.checkErasure(t, a.Entry))
	if rest, isQuorum := t.withoutLostPromises(); bad != "" && isQuorum {
		t, bad = rest, cmp.Or(m.checkProposal(rest, a), m.checkErasure(rest, a.Entry))
	}
	return cmp.Or(bad, checkLostProposal(t, a.Entry))
}

// checkProposal checks an Accept: it has the round's ballot, its entry is new or the one found in
// phase 1, and an erasure does not touch another rev.
func (m *model) checkProposal(t history, a paxos.Accept) string {
	e, cur := a.Entry, current(t.inputs).Entry
	switch {
	case a.Ballot != ballot(t.b):
		return fmt.Sprintf("ballot: P%d asks for votes at another ballot, %v", t.b, a.Ballot)
	case e.Rev != a.Ballot && !m.isSameEntry(e, cur):
		return fmt.Sprintf("ballot: P%d proposes %s, which is neither new nor what it found", t.b, name(e))
	case e.Rev == a.Ballot && t.kind == 'x' && e.Tombstone:
		return fmt.Sprintf("erase: an erasure of another rev puts %s on %s", name(e), name(cur))
	}
	return checkSwap(t, e)
}

// checkErasure checks the invariant "No spurious erasure" for a proposal that replaces a live
// entry: in this round, one reply must report its tie as gone, or a quorum must suspect it.
func (m *model) checkErasure(t history, e *paxos.Entry) string {
	cur := current(t.inputs).Entry
	if e.Rev != ballot(t.b) || !cur.Live() || t.req.Swaps() && t.req.Rev == cur.Rev {
		return ""
	}
	suspects := 0
	for _, w := range t.inputs {
		state := paxos.Holds
		switch b := w.body.(type) {
		case paxos.Promise:
			if b.Vote.Entry.Live() && b.Vote.Entry.Rev == cur.Rev {
				state = b.Vote.Tie
			}
		case paxos.Inspected:
			state = b.Tie
		}
		if state == paxos.Gone {
			return ""
		}
		suspects |= 1 << w.from * int(state) // bit of an acceptor that suspects
	}
	if n := bits.OnesCount(uint(suspects)); n < t.cfg.Size/2+1 {
		return fmt.Sprintf("tie: P%d puts %s over %s, though no answer of the round says that its tie is gone, and %d suspect it",
			t.b, name(e), name(cur), n)
	}
	return ""
}

// fact is the part of an entry that the checks use, with ballots as numbers.
type fact struct {
	rev, prev int
	tomb      bool
	lost      bool
	swapped   bool // a swap or a delete created it
	value     paxos.Value
	name      string
}

func (m *model) fact(entry int) fact {
	for len(m.facts) < len(m.entries.items) {
		e := m.entries.items[len(m.facts)]
		f := fact{name: name(e)}
		if e != nil {
			f = fact{number(e.Rev), number(e.Prev), e.Tombstone, e.IsLost(), e.Lineage != nil, e.Value, name(e)}
		}
		m.facts = append(m.facts, f)
	}
	return m.facts[entry]
}

// entry returns the number of the entry proposed at ballot b, or 0.
func (m *model) entry(s *state, b int) int {
	if b == 0 || b > m.run.Ballots || s.prop(b) <= firstClass {
		return 0
	}
	return m.classes.at(s.prop(b) - firstClass).entry
}

// chosen returns the bit set of ballots that a quorum of their round's epoch has voted for.
func (m *model) chosen(s *state) (set int) {
	if m.run.Steps == nil {
		x, y, z := s.cols[0].voted(), s.cols[1].voted(), s.cols[2].voted()
		return x&y | x&z | y&z
	}
	for b := 1; b <= m.run.Ballots; b++ {
		if e := s.epoch(b); e != 0 {
			cfg, votes := m.configs.at(s.config(e)), 0
			for i := range m.real {
				votes += s.cols[i].votedFor(b) & (cfg.seats >> i)
			}
			if votes >= cfg.quorum {
				set |= 1 << (b - 1)
			}
		}
	}
	return set
}

// highestChosen returns the highest chosen ballot, or 0.
func (m *model) highestChosen(s *state) int { return bits.Len(uint(m.chosen(s))) }

// follows reports whether entry e replaced rev, directly or through other entries.
func (m *model) follows(s *state, e, rev int) bool {
	for range 2 * maxBallots {
		prev := m.fact(e).prev
		if prev == 0 || prev == rev {
			return prev == rev
		}
		if e = m.entry(s, prev); m.fact(e).rev != prev {
			return false
		}
	}
	return false
}

// checkChain checks that each chosen entry, in ballot order, follows the previous one, and that no
// put takes effect twice or after it was denied.
func (m *model) checkChain(s *state) string {
	chosen, last, revs := m.chosen(s), 0, 0
	for b := 1; b <= m.run.Ballots; b++ {
		if chosen>>(b-1)&1 == 0 {
			continue
		}
		e := m.entry(s, b)
		if f, l := m.fact(e), m.fact(last); last != 0 && e != last && !(f.rev == l.rev && (f.lost || l.lost)) &&
			(f.rev <= l.rev || !l.tomb && !m.follows(s, e, l.rev)) {
			return fmt.Sprintf("chain: %s is chosen at ballot %d after %s, which it does not follow", f.name, b, l.name)
		}
		if f := m.fact(e); !f.lost && f.value != m.valueOf(s, f.rev) {
			return fmt.Sprintf("chain: %s is chosen at ballot %d with another value", f.name, b)
		}
		if s.denied(m.fact(e).rev) && m.run.settles() {
			return fmt.Sprintf("settle: %s is chosen after its ballot was settled without it", m.fact(e).name)
		}
		if !m.fact(e).tomb {
			revs |= 1 << m.fact(e).rev
		}
		last = e
	}
	for again, first := range m.run.RetryOf {
		if first != 0 && revs>>first&1 == 1 && revs>>again&1 == 1 && m.isRetry(s, again) {
			return fmt.Sprintf("retry: one put took effect twice, as L%d and as L%d", first, again)
		}
	}
	for b := 1; b <= m.run.Ballots; b++ {
		if revs>>b&1 == 1 && s.denied(b) {
			return fmt.Sprintf("retry: L%d is chosen, though its put was answered with another's value", b)
		}
	}
	if m.run.Live {
		return m.checkSwaps(s)
	}
	return m.checkConditional(revs)
}

// checkSettled records that the settle at ballot b has finished, and checks the chain. An entry of
// a lower ballot that has not taken effect by now must never do so.
func (m *model) checkSettled(s *state, b int) string {
	for rev := 1; rev < b; rev++ {
		if !m.tookEffect(s, rev) {
			s.deny(rev)
		}
	}
	return m.checkChain(s)
}

// wasCurrent reports whether e was the key's entry at some moment since began was the highest
// chosen ballot.
func (m *model) wasCurrent(s *state, began int, e *paxos.Entry) bool {
	for b := max(began, 1); b <= m.run.Ballots; b++ {
		if f := m.fact(m.entry(s, b)); m.chosen(s)>>(b-1)&1 == 1 && !f.tomb && f.rev == number(e.Rev) {
			return true
		}
	}
	return false
}

// wasEmpty reports whether the key had no entry, or a tombstone, at some moment since began was the
// highest chosen ballot.
func (m *model) wasEmpty(s *state, began int) bool {
	if began == 0 {
		return true
	}
	for b := began; b <= m.run.Ballots; b++ {
		if m.chosen(s)>>(b-1)&1 == 1 && m.fact(m.entry(s, b)).tomb {
			return true
		}
	}
	return false
}

// tookEffect reports whether the entry of rev, or an entry that follows it, is chosen.
func (m *model) tookEffect(s *state, rev int) bool {
	for b := 1; b <= m.run.Ballots; b++ {
		if e := m.entry(s, b); m.chosen(s)>>(b-1)&1 == 1 && (m.fact(e).rev == rev || m.follows(s, e, rev)) {
			return true
		}
	}
	return false
}

// replaced reports whether any ballot has proposed to erase or replace an entry in a way that
// leaves no trace of it. A swap leaves one.
func (m *model) replaced(s *state) bool {
	for b := 1; b <= m.run.Ballots; b++ {
		if f := m.fact(m.entry(s, b)); f.tomb || f.prev != 0 && !f.swapped {
			return true
		}
	}
	return false
}

// checkResult checks that a result returned in state s is linearizable. began was the highest
// chosen ballot when the operation started.
func (m *model) checkResult(s *state, who string, began int, a answer) string {
	if a.denies() && m.applied(s, m.run.first()) {
		return fmt.Sprintf("retry: %s: %v, but its own write took effect", who, a)
	}
	if bad := m.checkLostResult(s, who, a); bad != "" {
		return bad
	}
	wrong := false
	switch r := a.result; r.Kind {
	case paxos.Found:
		rev := number(r.Entry.Rev)
		if a.kind == 'r' && r.Mine {
			wrong = !m.tookEffect(s, rev)
		} else {
			wrong = !m.wasCurrent(s, began, r.Entry)
		}
	case paxos.NotFound:
		wrong = r.Mine && !m.applied(s, m.run.first()) || !r.Mine && !m.wasEmpty(s, began)
	case paxos.Indeterminate:
		wrong = a.kind != 'r'
		if !wrong && !m.replaced(s) && !m.run.Elsewhere { // on another node, an erasable first entry is enough
			return fmt.Sprintf("retry: %s: %v, though nothing was ever erased or replaced", who, a)
		}
	}
	if wrong {
		return fmt.Sprintf("answer: %s: %v, which the chain of chosen entries was not in its time", who, a)
	}
	return ""
}
