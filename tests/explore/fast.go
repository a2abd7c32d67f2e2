package explore

import (
	"cmp"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// In a fast put, the proposer's local acceptor promises first, and its state determines the entry
// that the Prepare carries to the others. Acceptors are interchangeable, so the proposer always
// sees the local acceptor as acceptor 0.

// fast reports whether ballot b is a fast put, and returns its local acceptor.
func (s *state) fast(b int) (local int, ok bool) {
	for i := range s.cols {
		if s.cols[i].isLocal(b) {
			return i, true
		}
	}
	return 0, false
}

// hasFastVote reports whether an acceptor other than the local one has voted for b. From then on,
// any acceptor may receive an Accept for b.
func (s *state) hasFastVote(b, local int) bool {
	for i := range s.cols {
		if i != local && s.cols[i].votedFor(b) == 1 {
			return true
		}
	}
	return false
}

// others returns the two acceptors other than the local one.
func others(local int) [2]int { return [2]int{(local + 1) % 3, (local + 2) % 3} }

// startFast emits the steps in which acceptor i promises b as the local acceptor of a fast put, and
// the proposer sends the entry that follows from that promise.
func (m *model) startFast(s *state, b, i int, emit emitter) {
	if m.run.Fast>>b&1 == 0 || m.run.RetryOf[b] != 0 || s.prop(b) != undecided ||
		s.promised(b) {
		return
	}
	st := m.prepare(i, s.cols[i].replica(), 1, b)
	if st.answer == 0 {
		return
	}
	for k, class := range m.fastProposals(b, int(st.answer)) {
		n := *s
		n.cols[i].setLocal(b)
		n.cols[i].setProm(b, int(st.answer))
		n.setBegan(b, m.highestChosen(s))
		n.setProp(b, class)
		m.move(&n, i, int(st.to))
		emit(&n, act(stOpen, i, b, k), m.classes.at(class-firstClass).bad)
	}
}

// fastProposals returns the classes of the proposals that the real proposer may send after the
// local promise, for every state of the ties in that promise.
func (m *model) fastProposals(b, promise int) []int {
	return memoized(m.fastClasses, b<<16|promise, func() (classes []int) {
		for _, inputs := range m.tieStates([]input{m.promised(b, 0, promise)}) {
			for _, r := range m.fastRequests(b, inputs) {
				if c := m.fastProposal(history{cfg: fastConfig(b), kind: 'f', b: b, fast: true, req: r, inputs: inputs}); c != 0 {
					classes = append(classes, c)
				}
			}
		}
		return classes
	})
}

// fastRequests lists the writes that may be fast at ballot b: its swaps and deletes, or else a put.
func (m *model) fastRequests(b int, inputs []input) (all []paxos.Request) {
	for _, t := range m.requests(replies{ballot: uint8(b)}, inputs) {
		if t.req.Swaps() {
			all = append(all, t.req)
		}
	}
	if all == nil {
		all = append(all, m.run.put(b))
	}
	return all
}

// fastProposal returns the class of the proposal that follows the local promise, or 0 if an
// ordinary round follows.
func (m *model) fastProposal(t history) int {
	p, _, ok := last[paxos.Prepare](m.play(t))
	if !ok || p.Entry == nil {
		return 0
	}
	e := m.nodes.entry(p.Entry)
	c := &class{entry: e, over: number(p.Over), suspects: p.Suspects, bad: cmp.Or(checkSwap(t, p.Entry), m.checkStubs(t)), histories: []history{t}}
	if cur := current(t.inputs); cur.Tie == paxos.Suspect && !c.suspects && p.Entry.Lineage == nil {
		c.bad = fmt.Sprintf("tie: P%d alone suspects %s, and asks for votes on %s", t.b, m.fact(m.nodes.entry(cur.Entry)).name, m.fact(e).name)
	}
	return firstClass + m.classes.id(fmt.Sprintf("fast %d %d %v %d %v", t.b, e, t.inputs, t.req.Kind, t.req.Rev), c)
}

// fastConfig is a configuration whose first member is the proposer of b itself.
func fastConfig(b int) *paxos.Config {
	c := initialConfig(3)
	c.Seats[0].Node = proposerID(b)
	return c
}

// deliverFast emits the steps in which the fast Prepare of b reaches a remote acceptor, which may
// or may not suspect the entry being replaced.
func (m *model) deliverFast(s *state, b, i int, emit emitter) {
	c := m.classes.at(s.prop(b) - firstClass)
	m.deliverFastWith(s, b, i, c, false, emit)
	if c.suspects {
		m.deliverFastWith(s, b, i, c, true, emit)
	}
}

// deliverFastWith is deliverFast for one value of the acceptor's suspicion.
func (m *model) deliverFastWith(s *state, b, i int, c *class, suspects bool, emit emitter) {
	at := s.cols[i].replica()
	st := m.fastPrepare(at, b, c, suspects)
	n := *s
	m.move(&n, i, int(st.to))
	bad := ""
	switch {
	case st.answer == voted && c.suspects && !suspects:
		bad = fmt.Sprintf("tie: an acceptor votes for %s, though only P%d suspects what that replaces", m.fact(c.entry).name, b)
	case st.answer == voted:
		bad = m.voted(&n, b, i)
	case st.answer != 0:
		n.cols[i].setProm(b, int(st.answer))
	case int(st.to) == at:
		return
	}
	emit(&n, act(stVote, i, b, 0), bad)
}

// finishUnvoted emits the steps that follow when both remote acceptors promised b without voting.
// The proposer returns the entry that they report, or continues at another ballot like a new put.
func (m *model) finishUnvoted(s *state, b, local int, emit emitter) {
	x, y := s.cols[others(local)[0]].prom(b), s.cols[others(local)[1]].prom(b)
	if x == 0 || y == 0 || s.hasFastVote(b, local) {
		return
	}
	for k, a := range m.unvotedResults(s.prop(b), x, y) {
		n := *s
		n.setProp(b, ended)
		for i := range n.cols {
			n.cols[i].setProm(b, 0)
		}
		n.setBegan(b, 0)
		bad := ""
		if a.result.Kind != 0 {
			bad = m.checkResult(s, fmt.Sprintf("P%d", b), s.began(b), a)
			n.deny(b)
			if bad == "" {
				bad = m.checkChain(&n)
			}
		}
		emit(&n, act(stUnvoted, k, b, 0), bad)
	}
}

// unvotedResults returns the real proposer's reactions to two promises without a vote. A zero
// result means that it continues.
func (m *model) unvotedResults(prop, x, y int) []answer {
	return memoized(m.unvotedMemo, [3]int{prop, x, y}, func() (all []answer) {
		t := m.classes.at(prop - firstClass).histories[0]
		for _, inputs := range m.tieStates([]input{m.promised(t.b, 1, x), m.promised(t.b, 2, y)}) {
			r, _ := m.play(t.with(inputs...)).result()
			all = added(all, answer{'f', r})
		}
		return all
	})
}

// localFirst rotates a bit set of acceptors so that the local acceptor is bit 0.
func localFirst(bits, local int) int {
	o := others(local)
	return bits>>local&1 | bits>>o[0]&1<<1 | bits>>o[1]&1<<2
}
