package explore

import (
	"iter"
	"math/bits"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// counterStep is the distance between the ballots of two rounds that do not overlap.
const counterStep = 10

// noLocal is wideAttempt.local in an ordinary round.
const noLocal = -1

var wideKinds = map[rune]paxos.Kind{'p': paxos.Put, 'w': paxos.Swap, 'd': paxos.Delete, 'g': paxos.Get}

// wideAttempt is a round whose step is being enumerated. Its sets have a bit for each member.
type wideAttempt struct {
	// wideState has the effects so far.
	wideState
	op      rune
	opening uint16
	// local is the member of a fast proposer.
	local int
	// prepared are the members that got the Prepare, and steps has their replies. counted are those
	// whose replies precede the proposer's decision.
	prepared, counted int
	steps             [maxWideMembers]wideStep
}

// rounds emits every way in which the next round can run.
func (m *wideModel) rounds(s *wideState, emit wideEmitter) {
	counters := []uint16{s.counter + counterStep}
	if m.run.Overlap && s.rounds > 0 {
		counters = append(counters, s.counter) // the later proposer has the higher ID
	}
	for _, op := range m.run.Ops {
		o := wideOpening{config: s.config, round: s.rounds + 1, counter: counters[0], kind: wideKinds[op]}
		m.ordinaryRounds(m.begin(s, op, o, m.entries.at(int(s.head))), emit)
		o.fast = true
		for i, x := range m.members(s) {
			if op == 'g' || x.merging == 1 || i > 0 && x == s.members[i-1] {
				continue
			}
			for _, o.counter = range counters {
				m.fastRounds(m.begin(s, op, o, m.storedEntry(x)), i, emit)
			}
		}
	}
}

// begin returns the attempt of an operation. A swap or a delete expects the entry e.
func (m *wideModel) begin(s *wideState, op rune, o wideOpening, e *paxos.Entry) wideAttempt {
	if e != nil && (op == 'w' || op == 'd') {
		o.expected = e.Rev
	}
	t := wideAttempt{wideState: *s, op: op, opening: m.opening(o), local: noLocal}
	t.rounds, t.counter = o.round, o.counter
	return t
}

func (m *wideModel) storedEntry(x wideMember) *paxos.Entry {
	if records := m.acceptors.at(int(x.acceptor)).State.Records; len(records) > 0 {
		return records[0].Held.Entry
	}
	return nil
}

// ordinaryRounds emits the rounds whose Prepare reaches exactly a quorum. A further promise would
// only reject messages.
func (m *wideModel) ordinaryRounds(t wideAttempt, emit wideEmitter) {
	prepare := m.react(wideInputs{opening: t.opening}).prepare
	for set := range t.distinctSubsets(m.voters(&t.wideState)) {
		if bits.OnesCount(uint(set)) == m.quorum(&t.wideState) {
			n := m.prepare(t, set, prepare)
			n.counted = set
			m.decide(n, emit)
		}
	}
}

// fastRounds emits the rounds in which a member sends an entry with its Prepare.
func (m *wideModel) fastRounds(t wideAttempt, local int, emit wideEmitter) {
	t = m.prepare(t, 1<<local, m.react(wideInputs{opening: t.opening}).prepare)
	t.local, t.counted = local, 1<<local
	in, _ := t.inputs()
	in.timesOut = false
	prepare := m.react(in).prepare
	e := m.messages.at(int(prepare)).(paxos.Prepare).Entry
	if e == nil {
		return // an ordinary round
	}
	t.created[t.rounds-1][0] = m.entry(e)
	for set := range t.distinctSubsets(m.voters(&t.wideState) &^ (1 << local)) {
		prepared := m.prepare(t, set, prepare)
		for counted := range prepared.distinctSubsets(set) {
			n := prepared
			n.counted |= counted
			m.decide(n, emit)
		}
	}
}

// prepare delivers a Prepare to some members.
func (m *wideModel) prepare(t wideAttempt, to int, message uint16) wideAttempt {
	t.prepared |= to
	for i := range t.members {
		if to>>i&1 == 1 {
			t.steps[i] = m.step(t.config, t.members[i].acceptor, message)
			t.members[i].acceptor = t.steps[i].acceptor
		}
	}
	return t
}

// decide emits the steps that follow from the counted replies: the Accept, if there is one, reaches
// any members.
func (m *wideModel) decide(t wideAttempt, emit wideEmitter) {
	in, seenAs := t.inputs()
	early := in
	clear(early.replies[in.early:])
	decision := m.react(early)
	if decision.accept == 0 {
		m.finish(t, 0, t.created[t.rounds-1][0], decision, emit)
		return
	}
	proposed := m.entry(m.messages.at(int(decision.accept)).(paxos.Accept).Entry)
	t.created[t.rounds-1][1] = proposed
	for set := range t.distinctSubsets(m.voters(&t.wideState)) {
		n := t
		in.accepted = 0
		for i := range n.members {
			if set>>i&1 == 0 {
				continue
			}
			step := m.step(n.config, n.members[i].acceptor, decision.accept)
			n.members[i].acceptor = step.acceptor
			if step.votes {
				n.steps[i].votes = true
				in.accepted |= 1 << seenAs[i]
			}
		}
		m.finish(n, set, proposed, m.react(in), emit)
	}
}

// finish emits the step of a round that has proposed an entry, or none, and checks it.
func (m *wideModel) finish(t wideAttempt, acceptedBy int, proposed uint16, r wideReaction, emit wideEmitter) {
	votes, bad := 0, ""
	for _, step := range t.steps {
		if step.votes {
			votes++
		}
	}
	n := t.wideState
	if r.announces || votes >= m.quorum(&n) {
		bad = m.checkSuccessor(&n, proposed)
		n.head = proposed
	}
	if bad == "" {
		bad = m.checkResult(&n, r.result)
	}
	if kind := r.result.Kind; (kind == paxos.Found || kind == paxos.NotFound) && !r.result.Mine {
		n.denied |= 1 << (n.rounds - 1)
	}
	n.send(r.commit)
	if m.run.Collect {
		n.send(r.collect)
	}
	emit(&n, act(wideRound, int(t.op)<<8|(t.local+1), t.prepared<<8|t.counted, acceptedBy), bad)
}

// inputs returns the replies to the Prepare, and the index under which the proposer sees each
// member. The local member comes first, and votes precede other replies, because that order lets
// the proposer wait longest.
func (t *wideAttempt) inputs() (in wideInputs, seenAs [maxWideMembers]int) {
	in = wideInputs{opening: t.opening, early: uint16(bits.OnesCount(uint(t.counted))), timesOut: true}
	next := 0
	for rank := range 5 {
		for i, step := range t.steps {
			if t.rank(i) == rank {
				in.replies[next], seenAs[i] = step.reply, next
				next++
			}
		}
	}
	return in, seenAs
}

// rank orders the members for inputs, from 0 to 4.
func (t *wideAttempt) rank(i int) int {
	switch counted := t.counted>>i&1 == 1; {
	case i == t.local:
		return 0
	case counted && t.steps[i].votesProvisionally:
		return 1
	case counted:
		return 2
	case t.members[i].acceptor != 0:
		return 3
	}
	return 4 // not a member
}

// distinctSubsets yields the subsets of a bit set, except those that differ from another only by an
// exchange of two neighbours in the same state.
func (t wideAttempt) distinctSubsets(of int) iter.Seq[int] {
	twins := 0 // the members that equal their predecessors
	for i := 1; i < maxWideMembers; i++ {
		if of>>(i-1)&3 == 3 && t.members[i] == t.members[i-1] && t.steps[i] == t.steps[i-1] && t.rank(i) == t.rank(i-1) {
			twins |= 1 << i
		}
	}
	return func(yield func(int) bool) {
		for set := range of + 1 {
			if set&^of == 0 && set&twins&^(set<<1) == 0 && !yield(set) {
				return
			}
		}
	}
}
