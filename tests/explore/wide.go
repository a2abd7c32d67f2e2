package explore

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// The wide model has four or five members, and therefore provisional votes. To stay small, it runs
// each round as one step, in ballot order. That loses no behaviour, because an acceptor rejects the
// requests of a round once it has seen a higher one. Commit and Collect are not rejected, so they
// arrive at any later time.
//
// A ballot is chosen if a quorum has voted for it, or if the real proposer announces it. So the
// model does not know the size of a fast quorum. In every state, each quorum is also given a get,
// as a query and as a round, and a survey.
//
// All ties hold. The simulator covers suspicions, and the retries of an operation in later rounds.

// WideRun describes a search of the wide model.
type WideRun struct {
	Name, What      string
	Members, Rounds int
	// Ops are the operations of the rounds, fast or not: p(ut), w (swap), d(elete) and g(et).
	Ops string
	// Live starts the run with a chosen entry.
	Live bool
	// Overlap lets the ballot of a round lie between the rev and the ballot of the next fast
	// proposal.
	Overlap bool
	// Collect adds tombstone collection.
	Collect bool
	// Changes are the configuration changes, of which one happens: r(eplace), g(row), s(hrink) and
	// v (recovery).
	Changes string
	// Passes makes resizes online, and merges use passes.
	Passes bool
	// Long and MinStates are as for a Run.
	Long      bool
	MinStates int
}

// WideRuns returns all searches of the wide model.
func WideRuns() []*WideRun {
	return []*WideRun{
		{Name: "wide-puts", What: "five members; two overlapping rounds of puts and gets",
			Members: 5, Rounds: 2, Ops: "pg", Overlap: true, MinStates: 5000},
		{Name: "wide-swaps", What: "five members; two overlapping rounds of swaps, deletes and puts; collects",
			Members: 5, Rounds: 2, Ops: "wdp", Live: true, Overlap: true, Collect: true, MinStates: 28_000},
		{Name: "wide-replace", What: "five members, of which one is replaced; two rounds of puts",
			Members: 5, Rounds: 2, Ops: "p", Changes: "r", MinStates: 15_000},
		{Name: "wide-resize", What: "five members that grow or shrink; two rounds of puts",
			Members: 5, Rounds: 2, Ops: "p", Changes: "gs", MinStates: 104_000},
		{Name: "wide-even", What: "four members, with any change or a recovery; two rounds of puts",
			Members: 4, Rounds: 2, Ops: "p", Changes: "rgsv", MinStates: 23_000},
		{Name: "wide-online", What: "five members that resize online, or replace one with a pass; two rounds of puts",
			Members: 5, Rounds: 2, Ops: "p", Changes: "rgs", Passes: true, MinStates: 23_000},
		{Name: "wide-even-online", What: "four members that resize online, or merge with passes; two rounds of puts",
			Members: 4, Rounds: 2, Ops: "p", Changes: "rgsv", Passes: true, MinStates: 13_000},
		{Name: "wide-even-swaps", What: "four members, with any change or a recovery; two rounds of swaps, deletes and puts; collects",
			Members: 4, Rounds: 2, Ops: "wdp", Live: true, Collect: true, Changes: "rgsv", Long: true, MinStates: 178_000},
		{Name: "wide-3", What: "five members; three overlapping rounds of puts",
			Members: 5, Rounds: 3, Ops: "p", Overlap: true, Long: true, MinStates: 237_000},
	}
}

// Bounds of a wideState.
const maxWideMembers, maxWideRounds = 5, 3

// wideState is the state of the system between two rounds. Its numbers are those of interned
// values.
type wideState struct {
	// members has the members of the configuration in the order of its seats, and then zeros.
	members [maxWideMembers]wideMember
	config  uint16
	// rounds is the number of rounds so far, and counter the counter of the last one's ballot.
	rounds, counter uint16
	// head is the last chosen entry.
	head uint16
	// created has the entries of each round: that of its fast Prepare, and that of its Accept.
	created [maxWideRounds][2]uint16
	// denied has a bit for each round whose write has reported that it took no effect.
	denied uint16
	// pending has the Commit and Collect messages that may still arrive, sorted.
	pending [2 * maxWideRounds]uint16
}

// wideMember is the state of one member. isNew is 1 if it has joined in the last change, and
// merging is 1 until it votes.
type wideMember struct{ isNew, merging, acceptor uint16 }

func (a wideMember) compare(b wideMember) int {
	return cmp.Or(cmp.Compare(a.isNew, b.isNew), cmp.Compare(a.merging, b.merging), cmp.Compare(a.acceptor, b.acceptor))
}

// send adds a message to the pending ones.
func (s *wideState) send(message uint16) {
	if message != 0 && !slices.Contains(s.pending[:], message) {
		s.pending[slices.Index(s.pending[:], 0)] = message
	}
}

// The kinds of steps of the wide model.
const (
	wideRound = iota
	wideDeliver
	wideCollect
	wideChange
	wideMerge
	wideProbe
)

type wideEmitter = func(n *wideState, a action, violation string)

// wideModel is the transition system of a WideRun.
type wideModel struct {
	*wideCore
	run *WideRun
}

func newWideModel(r *WideRun) *wideModel { return &wideModel{newWideCore(), r} }

func (m *wideModel) init() (s wideState) {
	s.config, s.counter = m.config(initialWideConfig(m.run.Members)), 1
	acceptor := m.empty
	if m.run.Live {
		e := &paxos.Entry{Rev: paxos.Ballot{Counter: 1, Proposer: wideID(0)}, Value: "v0", Ties: []paxos.Tie{paxos.Mutable}}
		acceptor = m.step(s.config, acceptor, m.message(paxos.Accept{Key: key, Ballot: e.Rev, Entry: e})).acceptor
		s.head = m.entry(e)
	}
	for i := range m.run.Members {
		s.members[i].acceptor = acceptor
	}
	return s
}

// canon sorts the members, and drops each Commit that can have no further effect.
func (m *wideModel) canon(s *wideState) {
	members := m.members(s)
	slices.SortFunc(members, wideMember.compare)
	for i, message := range s.pending {
		changes := func(x wideMember) bool { return m.step(s.config, x.acceptor, message).acceptor != x.acceptor }
		if _, commits := m.messages.at(int(message)).(paxos.Commit); commits && !slices.ContainsFunc(members, changes) {
			s.pending[i] = 0
		}
	}
	slices.Sort(s.pending[:])
}

func (m *wideModel) members(s *wideState) []wideMember { return s.members[:len(m.cfg(s.config).Seats)] }

// voters returns the bit set of the members that vote.
func (m *wideModel) voters(s *wideState) (set int) {
	for i, x := range m.members(s) {
		set |= int(1-x.merging) << i
	}
	return set
}

func (m *wideModel) quorum(s *wideState) int { return m.cfg(s.config).Size/2 + 1 }

func (m *wideModel) next(s *wideState, emit wideEmitter) {
	if bad := m.probe(s); bad != "" {
		emit(s, act(wideProbe, 0, 0, 0), bad)
		return
	}
	m.deliverPending(s, emit)
	if m.run.Collect {
		m.collect(s, emit)
	}
	m.change(s, emit)
	m.merges(s, emit)
	if int(s.rounds) < m.run.Rounds {
		m.rounds(s, emit)
	}
}

// deliverPending emits the steps in which a Commit or a Collect reaches a member.
func (m *wideModel) deliverPending(s *wideState, emit wideEmitter) {
	for _, message := range s.pending {
		for i, x := range m.members(s) {
			if message == 0 || x.merging == 1 {
				continue
			}
			n := *s
			n.members[i].acceptor = m.step(s.config, x.acceptor, message).acceptor
			emit(&n, act(wideDeliver, i, int(message), 0), "")
		}
	}
}

// collect emits the step in which a sweep queries all members, and sends a Collect.
func (m *wideModel) collect(s *wideState, emit wideEmitter) {
	if all := 1<<len(m.members(s)) - 1; m.voters(s) == all {
		n := *s
		n.send(m.query(m.acceptorsOf(s, all), paxos.CollectTombstone).collect)
		emit(&n, act(wideCollect, 0, 0, 0), "")
	}
}

// acceptorsOf returns the acceptors of some members.
func (m *wideModel) acceptorsOf(s *wideState, set int) acceptorSet {
	some := acceptorSet{config: s.config}
	for i, x := range s.members {
		some.acceptors[i] = x.acceptor * uint16(set>>i&1)
	}
	slices.Sort(some.acceptors[:])
	return some
}

func (m *wideModel) print(s, n *wideState, a action) string {
	kind, x, y, z := a.parts()
	what := [...]string{
		wideRound:   fmt.Sprintf("round %d, %c, local member %d; Prepare to %s, replies of %s, Accept to %s", n.rounds, x>>8, x&0xff, memberList(y>>8), memberList(y&0xff), memberList(z)),
		wideDeliver: fmt.Sprintf("member %d gets a pending message", x+1),
		wideCollect: "a sweep sends Collect",
		wideChange:  fmt.Sprintf("change %c, which keeps %s", x, memberList(y)),
		wideMerge:   fmt.Sprintf("member %d merges %s", x+1, memberList(y)),
		wideProbe:   "a get",
	}[kind]
	var members []string
	for _, x := range m.members(n) {
		members = append(members, m.describe(m.acceptors.at(int(x.acceptor))))
	}
	return fmt.Sprintf("%s\n      chosen %s; [%s]", what, m.entries.at(int(n.head)), strings.Join(members, "] ["))
}

// memberList returns the numbers of the members in a bit set, counted from 1.
func memberList(set int) string {
	var numbers []int
	for i := range maxWideMembers {
		if set>>i&1 == 1 {
			numbers = append(numbers, i+1)
		}
	}
	return fmt.Sprint(numbers)
}
