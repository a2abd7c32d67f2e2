package explore

import (
	"slices"
	"strings"
)

// Run describes one search: the number of ballots, their possible operations, and the other events.
type Run struct {
	Name string
	// What is the purpose of the run, in one line.
	What string
	// Ballots is the number of rounds, each with a proposer of its own.
	Ballots int
	// Ops are the kinds of operations that a round may belong to: p(ut), n (a put without
	// ties), g(et), e(rase), c(ollect), s(ettle), a (re-accept), and the swaps and deletes of
	// swapRequest.
	Ops string
	// OpsAt overrides Ops for individual ballots.
	OpsAt map[int]string
	// RetryOf[b] is the ballot whose write ballot b retries; 0 means none.
	RetryOf [maxBallots + 1]int
	// Elsewhere makes the retry an attempt on another node: it knows only a window that covers the
	// ballot of the first attempt, and that attempt may still be running.
	Elsewhere bool
	// Fast has a bit for each ballot that may be a fast put.
	Fast int
	// Tombstone starts the run with a tombstone at ballot 1 on every acceptor, and Live with an
	// entry that has a tie.
	Tombstone, Live bool
	// Permanent takes the tie from the entry of Live. With TiesHold, no promise reports a tie as
	// suspect or gone.
	Permanent, TiesHold bool
	// Conditional is the ballot whose put follows the tombstone at ballot 1, or 0.
	Conditional int
	// Read adds queries, and Collect adds tombstone collection.
	Read, Collect bool
	// Stubs repeats each decision with stubs in the promises.
	Stubs bool
	// LoseValues lets an acceptor lose the value of its vote at any time. LoseRecords lets a member
	// rejoin without any part of its records.
	LoseValues, LoseRecords bool
	// Drop lets an acceptor drop a promise without an entry at any time.
	Drop bool
	// Steps lists, for each epoch, the configuration changes that may follow it: r(eplace), a(dd),
	// g(row), s(hrink), v(acate), b: the return to a vacated seat, and o: grow from one member to
	// two or three. Such a run has up to three ballots, of puts and gets.
	Steps []string
	// Passes gives the nodes paxos.CapRepair, and lists their passes: m(erge), r(epair) and
	// f(ollow). Resizes are then online. It needs Steps, which may be empty.
	Passes string
	// Members is the initial number of members, or 0 for three.
	Members int
	// SparesAdopt lets non-members adopt configurations, too.
	SparesAdopt bool
	// CI includes a run in the searches for every change, and Long excludes it. MinStates is a
	// lower bound on its states, which detects a model that has lost behaviours.
	CI, Long  bool
	MinStates int
}

func (r *Run) ops(b int) string {
	if ops, ok := r.OpsAt[b]; ok {
		return ops
	}
	return r.Ops
}

// allowsPass reports whether the run has the pass that node i would start in a state.
func (r *Run) allowsPass(i int, s *nodeState) bool {
	switch {
	case s.Need > 0:
		return strings.Contains(r.Passes, "m")
	case s.Config.Has(nodeID(i)):
		return strings.Contains(r.Passes, "r")
	}
	return strings.Contains(r.Passes, "f") && s.Config.Epoch > 0 && s.Done == 0
}

// settles reports whether a round of the run may be a settle.
func (r *Run) settles() bool {
	for _, ops := range r.OpsAt {
		if strings.Contains(ops, "s") {
			return true
		}
	}
	return false
}

// usesCollected reports whether the ballot of a collected tombstone can affect a decision.
func (r *Run) usesCollected() bool { return r.first() != 0 || r.Conditional != 0 }

// first returns the ballot of the write that is retried, or 0.
func (r *Run) first() int {
	for _, f := range r.RetryOf {
		if f != 0 {
			return f
		}
	}
	return 0
}

// Runs returns all searches. Those with up to four ballots, unless marked Long, and those marked CI
// run on every change.
func Runs() []*Run {
	return append([]*Run{
		{Name: "rounds-3", What: "three ballots of any operation, queries, collects",
			Ballots: 3, Ops: "pngec", Read: true, Collect: true, MinStates: 241000},
		{Name: "rounds-4", What: "four ballots of any operation, collects",
			Ballots: 4, Ops: "pgec", Collect: true, MinStates: 582000},
		{Name: "query-4", What: "a put, then three gets; queries",
			Ballots: 4, Ops: "g", OpsAt: map[int]string{1: "p"}, Read: true, MinStates: 755000},
		{Name: "collect-4", What: "four ballots: a put, an erasure, then two gets or collects",
			Ballots: 4, Ops: "gc", OpsAt: map[int]string{1: "p", 2: "e"}, Collect: true, MinStates: 198000},
		{Name: "retry-3", What: "a put, an erasure, the put of ballot 1 again; queries, collects",
			Ballots: 3, Ops: "p", OpsAt: map[int]string{2: "pe"}, Collect: true, Read: true,
			RetryOf: [maxBallots + 1]int{3: 1}},
		{Name: "retry-4", What: "any operation at ballots 2 and 4, the put of ballot 1 again at 3; collects",
			Ballots: 4, Ops: "pge", OpsAt: map[int]string{1: "p", 3: "p"}, Collect: true, MinStates: 200000,
			RetryOf: [maxBallots + 1]int{3: 1}},
		{Name: "retry-late", What: "over a tombstone that all hold: a put, an erasure, the put of ballot 2 again; collects",
			Ballots: 4, Ops: "p", OpsAt: map[int]string{3: "e"}, Collect: true, Tombstone: true, MinStates: 38000,
			RetryOf: [maxBallots + 1]int{4: 2}},
		{Name: "retry-after", What: "a put, an erasure, another put, the put of ballot 1 again; collects",
			Ballots: 4, Ops: "p", OpsAt: map[int]string{2: "e"}, Collect: true, MinStates: 74000,
			RetryOf: [maxBallots + 1]int{4: 1}},
		{Name: "attempts-4", What: "the put of ballot 1 again at 3 on another node, any operation at 2 and 4; collects",
			Ballots: 4, Ops: "pge", OpsAt: map[int]string{1: "p", 3: "p"}, Collect: true, MinStates: 100000,
			RetryOf: [maxBallots + 1]int{3: 1}, Elsewhere: true},
		{Name: "attempts-over", What: "a put, another put, that put again on another node, a get; collects",
			Ballots: 4, Ops: "p", OpsAt: map[int]string{4: "g"}, Collect: true, MinStates: 100000,
			RetryOf: [maxBallots + 1]int{3: 2}, Elsewhere: true},
		{Name: "settle-4", What: "a put, any operation, a settle of both, a put or a get; collects",
			Ballots: 4, Ops: "pge", OpsAt: map[int]string{1: "p", 3: "s", 4: "pg"}, Collect: true, MinStates: 100000},
		{Name: "settle-retry", What: "a put, a settle, the put of ballot 1 again, a get; collects",
			Ballots: 4, Ops: "p", OpsAt: map[int]string{2: "s", 4: "g"}, Collect: true, MinStates: 30000,
			RetryOf: [maxBallots + 1]int{3: 1}},
		{Name: "fast-3", What: "three ballots of any operation, puts fast or not; queries, collects",
			Ballots: 3, Ops: "pge", Read: true, Collect: true, Fast: 0b1110, MinStates: 973000},
		{Name: "fast-retry-4", What: "a fast put, any operation, a fast put, the put of ballot 1 again; collects",
			Ballots: 4, Ops: "pge", OpsAt: map[int]string{1: "p", 3: "p"}, Collect: true, Fast: 0b1110, MinStates: 971000,
			RetryOf: [maxBallots + 1]int{4: 1}},
		{Name: "rounds-5-pgggg", What: "a put, then four gets, erasures or collects", CI: true,
			Ballots: 5, Ops: "ge", OpsAt: map[int]string{1: "p"}, Collect: true, MinStates: 4654000},
		{Name: "reads-4", What: "four ballots of any operation, queries, collects", Long: true,
			Ballots: 4, Ops: "pge", Read: true, Collect: true, MinStates: 13083000},
		{Name: "rounds-5", What: "five ballots of any operation, collects",
			Ballots: 5, Ops: "pgec", Collect: true},
		{Name: "retry-5", What: "any operation at 2, 3 and 5, the put of ballot 1 again at 4; collects",
			Ballots: 5, Ops: "pge", OpsAt: map[int]string{1: "p", 4: "p"}, Collect: true,
			RetryOf: [maxBallots + 1]int{4: 1}},
		{Name: "rounds-6-pggggg", What: "a put, then five gets or erasures",
			Ballots: 6, Ops: "ge", OpsAt: map[int]string{1: "p"}, Collect: true},
		{Name: "replace", What: "one replace; three ballots of puts",
			Ballots: 3, Steps: []string{"r"}, Ops: "n", MinStates: 265000},
		{Name: "idle", What: "one replace by a restarted member that learns of the first configuration; two ballots of puts",
			Ballots: 2, Steps: []string{"r"}, Ops: "n", SparesAdopt: true, MinStates: 26000},
		{Name: "erase-replace-2", What: "one replace; two ballots of puts, gets and erasures",
			Ballots: 2, Steps: []string{"r"}, Ops: "pg", MinStates: 19000},
		{Name: "replace-2", What: "two replaces; two ballots of puts",
			Ballots: 2, Steps: []string{"r", "r"}, Ops: "n", MinStates: 255000},
		{Name: "any-2", What: "two steps of any kind; two ballots of puts",
			Ballots: 2, Steps: []string{"rgs", "rags"}, Ops: "n", MinStates: 743000},
		{Name: "shrink-grow-add", What: "shrink, grow, add; two ballots of puts",
			Ballots: 2, Steps: []string{"s", "g", "a"}, Ops: "n", MinStates: 19000},
		{Name: "grow-one", What: "a cluster of one grows; two ballots of puts, gets and erasures, collects",
			Ballots: 2, Members: 1, Steps: []string{"o"}, Ops: "pg", Collect: true, MinStates: 3000},
		{Name: "grow-one-any", What: "a cluster of one grows, then a step of any kind; two ballots of puts",
			Ballots: 2, Members: 1, Steps: []string{"o", "rgs"}, Ops: "n", MinStates: 116000},
		{Name: "erase-replace", What: "one replace; three ballots of puts, gets and erasures, collects",
			Ballots: 3, Steps: []string{"r"}, Ops: "pg", Collect: true, MinStates: 1136000},
		{Name: "grow-add-replace", What: "grow, add, replace; two ballots of puts", Long: true,
			Ballots: 2, Steps: []string{"g", "a", "r"}, Ops: "n", MinStates: 2140000},
		{Name: "any-3", What: "three steps of any kind; two ballots of puts", Long: true,
			Ballots: 2, Steps: []string{"rgs", "rags", "rags"}, Ops: "n"},
	}, slices.Concat(swapRuns(), dropRuns(), conditionalRuns(), passRuns(), stubRuns(), lostValueRuns(), lostRecordRuns(), vacancyRuns())...)
}
