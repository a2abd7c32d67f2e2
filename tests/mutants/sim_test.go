package mutants

import (
	"flag"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// simulated are faults that only the simulator finds. They need several epochs with
// operations that go on through them, or many rounds in an unlucky order.
var simulated = []fault{
	{"a ballot run on into the next epoch",
		[]edit{
			{"members.go", "		p.cancelRequest(o)\n		switch {\n		case o.queue.ownsKey:\n",
				"		switch {\n		case o.phase == preparing || o.phase == accepting:\n		case o.queue.ownsKey:\n"},
			{"replies.go", "	if env.Cluster != p.cfg.Cluster || env.Epoch != p.cfg.Epoch {\n", "	if env.Cluster != p.cfg.Cluster {\n"},
		},
		seeds("seats"), "chosen without a quorum of votes"},
	{"messages of an old epoch answered",
		one("gate.go", "	case env.Epoch < m.cfg.Epoch:\n", "	case env.Epoch < m.cfg.Epoch && false:\n"),
		seeds("seats"), "seed "},
	{"a collect asked over two epochs",
		one("members.go", "		p.cancelRequest(o)\n		switch {\n		case o.queue.ownsKey:\n",
			"		if o.req.Kind == paxos.CollectTombstone && o.phase == querying {\n			continue\n		}\n"+
				"		p.cancelRequest(o)\n		switch {\n		case o.queue.ownsKey:\n"),
		seeds("merges"), "collected before all hold it"},
	{"suspicions of different ties that make a quorum",
		one("view.go", "o.inspection.tie > 0 || len(suspectableTies(v.cur.Entry)) == 1", "true"),
		seeds("rounds"), "erased without cause"},
	{"suspicion taken for the end of a tie",
		one("ties.go", "		return paxos.Suspect\n", "		return paxos.Gone\n"),
		seeds("rounds"), "gone, it says, and it is not"},
	{"one clock that ends what is tied to a deadline, an acceptor's",
		one("ties.go", "			return paxos.Suspect // no single clock ends anything\n", "			return paxos.Gone\n"),
		seeds("rounds"), "gone, it says, and it is not"},
	{"one clock that ends what is tied to a deadline, the proposer's",
		one("round.go", "	o.plan = decide(&o.req, o.ballot, v)\n	switch",
			"	if e := v.cur.Entry; e.Live() {\n		for _, g := range e.Ties {\n"+
				"			v.erasable = v.erasable || g.Kind == paxos.TieTime && p.now >= g.Deadline\n		}\n	}\n"+
				"	o.plan = decide(&o.req, o.ballot, v)\n	switch"),
		seeds("rounds"), "erased "},
	{"an answer without its entry, taken for the own entry whatever its ballot",
		one("read.go", "		if own == nil || own.Vote.Ballot != m.Vote.Ballot {\n", "		if own == nil {\n"),
		seeds("rounds"), "seed "},
	{"an answer without its entry, taken for an empty one",
		one("read.go", "	if m.Vote.Omitted {\n", "	if m.Vote.Omitted && o.read.differs {\n"),
		seeds("rounds"), "seed "},
	{"a put that looks and forgets what it sent",
		one("contention.go", "decide(&o.req, paxos.Ballot{}, view{", "decide(&paxos.Request{Kind: paxos.Put}, paxos.Ballot{}, view{"),
		seeds("churn"), "not linearizable"},
	{"a put that answers an older entry which its own outlives",
		one("decide.go", "		v.known = v.known && !sentAtHigherBallot(r, v)\n", ""),
		own("TestRetriedPutReacceptsOlderEntryBeforeReturningIt"), "Error Trace"},
	{"a release of whatever the key holds",
		[]edit{
			{"decide.go", "	case r.Kind == paxos.Release && cur.Rev != r.Rev && cur.Since() != r.Rev:\n", "	case r.Kind == paxos.Release && cur.Rev.IsZero():\n"},
			{"decide.go", "		if cur.Covers(r.Rev) {\n", "		if cur.Covers(r.Rev) || r.Kind == paxos.Release {\n"},
		},
		seeds("churn"), "erased without cause"},
	{"the home of a fast put votes at once",
		one("fast.go", "	o.fast.tried = true\n",
			"	p.send(paxos.Accept{Key: o.req.Key, Ballot: o.ballot, Entry: e}, out, p.localMember)\n	o.fast.tried = true\n"),
		seeds("churn"), "seed "},
	{"the home of a fast put does not promise",
		one("replica.go", "	m := n.Acceptor.Promise(n.clock.now, n.Member.Config(), key, b, out)\n",
			"	m := paxos.Promise{Key: key, Ballot: b}\n"),
		seeds("churn"), "seed "},
	{"an own vote below the promise",
		one("replica.go", " || m.Ballot.Less(n.Acceptor.Promised(m.Key)) {\n", " {\n"),
		seeds("rounds"), "a promise fell"},
	{"an own vote before the state is merged",
		one("replica.go", "return n.hasQuorum && ", "return n.Member.Config().Has(n.self) && "),
		seeds("seats"), "seed "},
	{"an own answer counted twice",
		one("read.go", "		o.read.answers.Yes(p.localMember, a)\n", "		o.read.answers.Yes(p.localMember, a)\n		o.read.answers.Yes(p.others[0], a)\n"),
		seeds("rounds"), "seed "},
	{"a get that asks nobody else where the first answers do not agree",
		one("read.go", "			p.queryRest(o, out)\n", ""),
		text("gets"), "Error Trace"},
	{"a get that asks nobody else where an answer is late",
		one("timers.go", "	n.runVolatile(out, func(w *paxos.Output) { n.proposer.FallBack(false, w) })\n", ""),
		text("gets"), "Error Trace"},
	{"an operation used again while it is still in use",
		one("proposer.go", "	p.ended = append(p.ended, o)\n", "	o.clear()\n	p.spare.Keep(o)\n"),
		seeds("rounds"), "seed "},
	{"two operations of a node that run rounds on one key",
		one("keyqueue.go", "	if len(l) == 1 {\n		o.queue.ownsKey = true\n", "	if true {\n		o.queue.ownsKey = true\n"),
		own("TestOneOperationRunsRoundsOnAKey"), "two run rounds"},
	{"one vote for a tombstone taken for those of all",
		one("collect.go", "		b.missing = slices.Delete(b.missing, i, i+1)\n", "		b.missing = nil\n"),
		seeds("main"), "collected before all hold it"},
	{"votes for a tombstone added over two epochs",
		[]edit{{"members.go", "	p.collects.reset()\n", ""}, {"collect.go", " || env.Epoch != p.cfg.Epoch", ""}},
		seeds("seats"), "seed "},
	{"a tombstone sent again after another round has begun",
		one("collect.go", "runs || promised(b.key) != b.ballot", "runs && promised(b.key).IsZero() || promised(b.key).Less(b.ballot)"),
		seeds("fast"), "two rounds of one node on a key"},
	{"a tombstone sent again by a member that merges",
		one("collect.go", " || slices.Contains(b.missing, p.localMember)", ""),
		seeds("merges"), "two rounds of one node on a key"},
	{"a process that is left to another member for ever",
		one("sweep.go", "	for _, d := range slices.SortedFunc(maps.Keys(delegated), paxos.Tie.Compare) {\n		delegated[d].startMonitor(d, out)\n	}\n", ""),
		own("TestSweepsMonitorDelegatedProcess"), "b monitors a process"},
	{"erasures that are left to another node for ever",
		one("eraser.go", "	n.recheckErasures()\n", ""),
		seeds("fast"), "no progress"},
	{"a deadline that is forgotten when another one ends",
		one("watched.go", "	s.deadlines.Remove(w)", "	if w.place > 0 {\n		s.deadlines.Remove(s.deadlines.First())\n	}"),
		seeds("rounds"), "without faults there is still"},
	{"deadlines judged by the own clock alone",
		one("deadlines.go", "-now+t.ahead", "-now"),
		seeds("rounds"), "an erasure before its time"},
	{"a tie to a key that is not looked up when it is new",
		one("ties.go", "				t.keys.begin(d, w)\n", ""),
		seeds("rounds"), "without faults there is still"},
	{"a tie to a key that is never looked up again",
		one("sweep.go", "	for _, d := range keys {\n", "	for _, d := range keys[:0] {\n"),
		seeds("main"), "without faults there is still"},
	{"a record packed without its promise",
		one("packed.go", "	if r.promised != r.held.Ballot {\n", "	if false {\n"),
		seeds("rounds"), "a change without its write"},
	{"a packed vote that outlives a change of size",
		one("records.go", "			s.rows.demoteVote(at - 1)\n", "			_ = at\n"),
		seeds("recovery"), "seed "},
	{"an entry answered for ever before it is known to be chosen",
		one("packed.go", "d.flags&rowFinal != 0\n", "true\n"),
		seeds("recovery"), "seed "},
	{"a resize that goes on after it was given up",
		one("resize.go", "		m.round = nil // otherwise late promises would continue it\n", ""),
		seeds("seats"), "a resize that had ended goes on"},
	{"a recovery from members that have not merged",
		one("recovery.go", ":= voters > 0 || sources", ":= voters >= 0 || sources"),
		own("TestRecoveryDuringResizeNeedsMergedSurvivor"), "Error Trace"},
	{"a vote for a founding in spite of a refusal",
		one("configvotes.go", "len(q.Vote.Config.Reset.Sources) == 0 && m.blocksBootstrap(q.Vote.Config.Members(), q.Vote.Config.Former == 0)", "false"),
		check{pkg: "sim", test: "^TestRefusalsPreventSecondCluster$"}, "a second cluster"},
}

// both are faults that the search and the simulator find. The search tries every order
// within small bounds; the simulator tries few orders, but long ones.
var both = map[string]struct{ profile, finds string }{
	"a vote before the state is merged":       {"seats", "seed "},
	"a merged copy counted as a vote":         {"seats", "a copy passed off as a vote"},
	"a size changed without the merge":        {"recovery", "seed "},
	"promises that are not merged":            {"fast", "a promise that is not kept"},
	"votes counted without their sender":      {"seats", "chosen without a quorum of votes"},
	"a read that trusts one empty answer":     {"rounds", "not linearizable"},
	"not the highest of the promised entries": {"rounds", "agreement"},
	"an accept below the promise":             {"rounds", "a promise fell"},
	"erase on one suspicion":                  {"rounds", "erased without cause"},
	"collect before all hold one ballot":      {"rounds", "collected before all hold it"},

	"a retried put that looks at nothing":                                               {"rounds", "seed "},
	"a fast put that replaces what only its own node suspects":                          {"rounds", "erased without cause"},
	"a member that votes for a fast put, though it does not suspect what that replaces": {"rounds", "suspected without cause"},
	"a query that compares revs instead of ballots":                                     {"seats", "learned what was not chosen"},
	"half of the seats taken for a quorum":                                              {"rounds", "seed "},
	"a merge that ignores provisional votes":                                            {"wide", "a merge missed a chosen entry"},
}

// seeds is the simulator's fixed range of seeds for a profile.
func seeds(profile string) check { return check{pkg: "sim", test: "^TestRange$/^" + profile + "$"} }

var profileFlag = flag.String("profile", "", "have TestSimulatorDetectsMutants look for every mutant in this profile of "+
	"the simulator, in up to 400,000 schedules each")

// TestSimulatorDetectsMutants requires that the simulator detects its mutants. TestRange
// of package sim checks that the unchanged core passes the same seeds.
func TestSimulatorDetectsMutants(t *testing.T) {
	parts.Long(t)
	planted := slices.Concat(simulated, abandoned, forgotten, restarted, met, rollbacks, raises, damagedDisks)
	require.False(t, slices.ContainsFunc(planted, fault.isTimed), "CI runs this test on idle CPU time")
	alone := len(planted)
	for _, f := range faults() {
		if b, ok := both[f.name]; ok {
			f.check, f.finds = seeds(b.profile), b.finds
			planted = append(planted, f)
		}
	}
	require.Len(t, planted, alone+len(both), "a name in both is no fault's")
	for i := range planted {
		if *profileFlag != "" {
			planted[i].check, planted[i].finds = check{pkg: "sim", test: "^TestSeeds$", profile: *profileFlag}, "seed "
		}
	}
	planted = slices.Concat(planted, watches, tenures, queues, savedCapabilities, intents, surveys, vacancies) // these need the clients of their own profiles
	for _, f := range selected(t, planted) {
		t.Run(f.name, f.found)
	}
}
