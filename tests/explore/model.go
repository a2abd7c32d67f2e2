package explore

import (
	"cmp"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// model is the transition system for one key: the nodes, one proposer per ballot, a reader, a
// collector, and configuration changes.
type model struct {
	*nodes
	classes     *interned[*class]
	decided     map[replies][]outcome
	reads       map[int][]answer
	gets        map[replies][]answer
	collectable map[int]int // cache of collectableBallots
	fastClasses map[int][]int
	unvotedMemo map[[3]int][]answer
	facts       []fact
}

func newModel(r *Run) *model {
	return &model{nodes: newNodes(r), classes: newInterned[*class](),
		decided: make(map[replies][]outcome), reads: make(map[int][]answer), gets: make(map[replies][]answer),
		collectable: make(map[int]int), fastClasses: make(map[int][]int), unvotedMemo: make(map[[3]int][]answer)}
}

func (m *model) init() (s state) {
	if len(m.run.Steps) >= maxEpochs {
		panic("the run has more epochs than a state can store")
	}
	first := initialConfig(cmp.Or(m.run.Members, 3))
	s.choose(1, m.config(first))
	for i := range m.real {
		s.cols[i].setReplica(m.initial(i, first))
	}
	for b := 1; b <= m.run.Ballots && m.run.Steps == nil; b++ {
		s.setEpoch(b, 1)
	}
	switch {
	case m.run.Tombstone:
		m.startWith(&s, &paxos.Entry{Rev: ballot(1), Tombstone: true})
	case m.run.Permanent:
		m.startWith(&s, &paxos.Entry{Rev: ballot(1), Value: value(1)})
	case m.run.Live:
		m.startWith(&s, &paxos.Entry{Rev: ballot(1), Value: value(1), Ties: []paxos.Tie{tie(1)}})
	}
	return s
}

// startWith makes every member of epoch 1 vote for e at ballot 1.
func (m *model) startWith(s *state, e *paxos.Entry) {
	entry := m.nodes.entry(e)
	s.setProp(1, firstClass+m.classes.id("initial", &class{entry: entry}))
	s.setEpoch(1, 1)
	for i := range cmp.Or(m.run.Members, 3) {
		m.move(s, i, int(m.nodes.accept(i, s.cols[i].replica(), 1, 1, entry).to))
		s.cols[i].vote(1)
	}
}

// canon reduces a state to the canonical form that all symmetric states share. It also drops the
// replies to the collector that are irrelevant, because their ballot can never carry a tombstone.
func (m *model) canon(s *state) {
	if m.run.Collect {
		over := 0
		for b := 1; b <= m.run.Ballots; b++ {
			if p := s.prop(b); p != undecided && !m.fact(m.entry(s, b)).tomb {
				over |= 1 << (b - 1)
			}
		}
		for i := range m.real {
			for e := 1; e <= s.last(); e++ {
				s.cols[i].disallow(e, over)
			}
		}
	}
	if m.run.Steps == nil {
		s.sort()
	}
}

// The kinds of steps.
const (
	stPromise = iota
	stDecide
	stAccept
	stCollect
	stRead
	stReadEnd
	stOpen
	stVote
	stUnvoted
	stChoose
	stAdopt
	stMerge
	stDrop
	stPass
	stFetched
	stLose
	stRegain
	stRejoin
)

type emitter = func(n *state, a action, violation string)

// next emits every step from s. If a step violates an invariant, violation describes it.
func (m *model) next(s *state, emit emitter) {
	if m.run.LoseValues {
		emit = m.loseValues(s, emit)
	}
	if m.run.LoseRecords {
		emit = m.loseRecords(s, emit)
	}
	if m.run.Steps != nil {
		emit = m.reconfigure(s, emit)
	}
	for b := 1; b <= m.run.Ballots; b++ {
		local, fast := s.fast(b)
		for i := range m.real {
			switch {
			case !fast:
				m.startFast(s, b, i, emit)
				m.promise(s, b, i, emit)
			case i != local && s.prop(b) > firstClass:
				m.deliverFast(s, b, i, emit)
			}
			if !fast || s.hasFastVote(b, local) {
				m.accept(s, b, i, emit)
			}
		}
		if fast && s.prop(b) > firstClass {
			m.finishUnvoted(s, b, local, emit)
		}
		if s.prop(b) == undecided {
			m.decisions(s, b, emit)
		}
		if m.run.Collect {
			m.collect(s, b, emit)
		}
	}
	if m.run.Drop {
		m.drop(s, emit)
	}
	if m.run.Read {
		m.read(s, emit)
	}
}

// move sets the state of node i, and records the reply that it would now send to the collector.
func (m *model) move(s *state, i, to int) {
	s.cols[i].setReplica(to)
	if e := int(m.states.at(to).Config.Epoch); m.run.Collect && e > 0 {
		if x := m.answer(i, to, e); x != 0 {
			s.cols[i].allow(e, m.collectableBallots(x))
		}
	}
}

// isRetry reports whether ballot b retries the write of an earlier ballot.
func (m *model) isRetry(s *state, b int) bool {
	first := m.run.RetryOf[b]
	return first != 0 && (m.run.Elsewhere || m.wrote(s, first))
}

// promise emits the steps in which the Prepare of b reaches node i. Without configuration changes,
// that may happen long after the proposer has decided.
func (m *model) promise(s *state, b, i int, emit emitter) {
	if first := m.run.RetryOf[b]; first != 0 && s.prop(first) == undecided && !m.run.Elsewhere ||
		m.run.Steps != nil && s.prop(b) != undecided {
		return // a put can only be retried after its first attempt
	}
	lo, hi := s.epoch(b), s.epoch(b)
	if lo == 0 {
		lo, hi = 1, s.last()
	}
	for e := lo; e <= hi; e++ {
		at := s.cols[i].replica()
		st := m.prepare(i, at, e, b)
		waits := s.prop(b) == undecided && st.answer != 0
		if int(st.to) == at && !waits {
			continue
		}
		n := *s
		if waits {
			if !s.promised(b) {
				n.setEpoch(b, e)
				n.setBegan(b, m.highestChosen(s))
			}
			n.cols[i].setProm(b, int(st.answer))
		}
		m.move(&n, i, int(st.to))
		bad := ""
		for x := 1; x < b && bad == ""; x++ {
			bad = m.checkEndings(&n, x) // a rejection may end an earlier round
		}
		emit(&n, act(stPromise, i, b, int(st.answer)), bad)
	}
}

// pendingReplies returns the replies that may reach the proposer of b.
func (m *model) pendingReplies(s *state, b int) replies {
	h := replies{ballot: uint8(b), config: uint8(s.config(s.epoch(b))), retry: m.isRetry(s, b)}
	for i := range m.real {
		h.promise[i] = uint16(s.cols[i].prom(b))
	}
	for i := range m.real {
		if m.run.Steps == nil && s.prop(b) == undecided && m.prepare(i, s.cols[i].replica(), 1, b).answer == 0 {
			h.refuses |= 1 << i
		}
	}
	return h
}

// decisions emits the steps in which the proposer of b receives enough replies to decide. In a run
// with configuration changes, those are the promises of exactly one quorum.
func (m *model) decisions(s *state, b int, emit emitter) {
	if !s.promised(b) {
		return
	}
	h := m.pendingReplies(s, b)
	if m.run.Steps == nil {
		m.decision(s, b, h, emit)
		return
	}
	for set := range subsets(h.promisers(), m.configs.at(int(h.config)).quorum) {
		m.decision(s, b, h.only(set), emit)
	}
}

func (m *model) decision(s *state, b int, h replies, emit emitter) {
	for k, o := range m.decide(h) {
		n := *s
		bad := o.violation
		for _, a := range o.answers {
			if bad == "" {
				bad = m.checkResult(s, fmt.Sprintf("P%d", b), s.began(b), a)
			}
		}
		if o.denies {
			n.deny(m.run.first())
			if bad == "" {
				bad = m.checkChain(&n)
			}
		}
		if o.settles && bad == "" {
			bad = m.checkSettled(&n, b)
		}
		n.setProp(b, o.prop)
		for i := range m.real {
			n.cols[i].setProm(b, 0)
		}
		n.setBegan(b, 0)
		if bad == "" {
			bad = m.checkEndings(&n, b)
		}
		emit(&n, act(stDecide, k, b, h.promisers()), bad)
	}
}

// accept emits the step in which the Accept of b reaches node i.
func (m *model) accept(s *state, b, i int, emit emitter) {
	e := m.entry(s, b)
	if e == 0 {
		return
	}
	at := s.cols[i].replica()
	st := m.nodes.accept(i, at, s.epoch(b), b, e)
	votes := st.answer != 0 && s.cols[i].votedFor(b) == 0
	if int(st.to) == at && !votes {
		return
	}
	n := *s
	m.move(&n, i, int(st.to))
	bad := ""
	if votes {
		bad = m.voted(&n, b, i)
	}
	emit(&n, act(stAccept, i, b, 0), bad)
}

// voted records a vote and checks the invariants that it may affect.
func (m *model) voted(n *state, b, i int) string {
	before := m.chosen(n)
	n.cols[i].vote(b)
	if m.chosen(n) != before {
		if bad := m.checkChain(n); bad != "" {
			return bad
		}
	}
	return m.checkEndings(n, b)
}

// emitNodeStep emits a step that changes only node i, unless its state stays the same.
func (m *model) emitNodeStep(s *state, i, to int, a action, emit emitter) {
	if to != s.cols[i].replica() {
		n := *s
		m.move(&n, i, to)
		emit(&n, a, "")
	}
}
