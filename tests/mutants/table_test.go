package mutants

import "github.com/paxoskv/paxoskv/tests/support/overlay"

type edit = overlay.Edit

// fault is a planted one.
type fault struct {
	name  string
	edits []edit
	// check is the test that has to find it.
	check check
	// finds are the words that the failure must hold.
	finds string
}

// check is a test of a package below tests/ or, without one, of the core. With a profile, it is
// TestSeeds of package sim.
type check struct {
	pkg, test, profile string
	// maxSeeds, unless 0, limits the search of a profile.
	maxSeeds int
}

// search is an exhaustive search.
func search(run string) check { return check{pkg: "explore", test: "^TestSearch$/^" + run + "$"} }

// own is a test of the core itself by its name.
func own(test string) check { return check{test: "^" + test + "$"} }

// text is a golden conversation.
func text(name string) check {
	return check{pkg: "script", test: "^TestConversations$/^" + name + ".txt$"}
}

func one(file, old, new string) []edit { return []edit{{file, old, new}} }

// lateCollect is the rule that the protocol once had.
var lateCollect = fault{"a tombstone collected under a later promise",
	[]edit{{"acceptor.go", " || m.Ballot.Less(a.Promised(m.Key)) {\n", " {\n"},
		{"acceptor.go", "m.Ballot, m.Ballot, out)\n", "paxos.MaxBallot(r.promised, m.Ballot), m.Ballot, out)\n"},
		{"read.go", "holds && !highest.Ballot.Less(a.Promised)", "holds"}},
	seeds("churn"), "a promise that is not kept"}

// rounds are the faults that belong to one key and one epoch.
var rounds = []fault{
	{"no write-back of a half-done value",
		one("decide.go", "	if v.known {\n", "	if v.known || cur.Live() {\n"),
		search("rounds-3"), "VIOLATION: answer"},
	{"a get answered from a tombstone that is not known chosen",
		one("decide.go", "		return v.finish(cur, paxos.Result{Kind: paxos.NotFound, Entry: cur})\n", "		return decision{result: paxos.Result{Kind: paxos.NotFound}}\n"),
		search("rounds-3"), "VIOLATION: answer"},
	{"one promise makes an entry known chosen",
		one("view.go", "	v.known = own >= quorum\n", "	v.known = own >= 1\n"),
		search("rounds-3"), "VIOLATION: answer"},
	{"a query that compares revs instead of ballots",
		one("read.go", "			if v.Ballot == a.Vote.Ballot {\n", "			if v.Entry.Rev == a.Vote.Entry.Rev {\n"),
		search("query-4"), "VIOLATION: answer: query"},
	{"a read that trusts one answer",
		one("read.go", "		if counts[i] < quorum {\n", "		if counts[i] < 1 {\n"),
		search("rounds-3"), "VIOLATION: answer: query"},
	{"a read that trusts one empty answer",
		one("read.go", "	if empty >= quorum {\n", "	if empty >= 1 {\n"),
		search("rounds-3"), "VIOLATION: answer: query"},
	{"a nack counted as a vote",
		one("replies.go", "		counts := o.accepts.No(env.From)\n", "		counts := o.accepts.Yes(env.From, struct{}{})\n"),
		search("rounds-3"), "VIOLATION: "},
	{"a nack counted as a promise",
		one("replies.go", "counts := o.promises.No(env.From)\n", "counts := o.promises.Yes(env.From, paxos.Promise{})\n"),
		search("rounds-3"), "VIOLATION: "},
	{"votes counted without their sender",
		one("quorum.go", "	v := t.open(from)\n	if v == nil {\n		return false\n	}\n",
			"	v := t.open(from)\n	if v == nil {\n		t.yes++\n		return true\n	}\n"),
		search("rounds-3"), "VIOLATION: "},
	{"votes of strangers counted",
		one("quorum.go", "		if t.members[i] == from && ", "		if t.members[i].Name == from.Name && "),
		search("rounds-3"), "VIOLATION: "},
	{"votes of another epoch counted",
		one("replies.go", "	if env.Cluster != p.cfg.Cluster || env.Epoch != p.cfg.Epoch {\n", "	if env.Cluster != p.cfg.Cluster {\n"),
		search("rounds-3"), "VIOLATION: "},
	{"votes of another cluster counted",
		one("replies.go", "	if env.Cluster != p.cfg.Cluster || env.Epoch != p.cfg.Epoch {\n", "	if env.Epoch != p.cfg.Epoch {\n"),
		search("rounds-3"), "VIOLATION: "},
	{"votes on another proposer's ballot counted",
		one("replies.go", "o := p.routeBallot(env, m.Ballot)\n	switch {", "o := p.route(env, m.Ballot.Counter)\n	switch {"),
		search("rounds-3"), "VIOLATION: "},
	{"half of the seats taken for a quorum",
		one("config.go", "return size/2 + 1 }", "return size / 2 }"),
		search("rounds-3"), "VIOLATION: "},
	{"not the highest of the promised entries",
		one("view.go", "		if v.cur.Ballot.Less(p.Vote.Ballot) {\n", "		if v.cur.Entry == nil {\n"),
		search("rounds-3"), "VIOLATION: "},
	{"an accept below the promise",
		one("acceptor.go", "m.Ballot.Less(p) {\n", "m.Ballot.Less(paxos.Ballot{}) {\n"),
		search("rounds-3"), "VIOLATION: chain"},
	{"a promise below the promise",
		one("acceptor.go", "; !p.Less(b) {\n", "; !p.Less(b) && b.IsZero() {\n"),
		search("rounds-3"), "VIOLATION: chain"},
	{"a promise that is not kept",
		one("acceptor.go", "	a.change(paxos.Write{Kind: paxos.WritePromise, Record: paxos.KeyRecord{Key: key, Promised: b}}, out)\n	vote := ",
			"	a.modify(key)\n	vote := "),
		search("rounds-3"), "VIOLATION: chain"},
	{"erase on one suspicion",
		one("view.go", "suspects >= quorum && ", "suspects >= 1 && "),
		search("rounds-3"), "VIOLATION: tie"},
	{"suspicions of different moments that make a quorum",
		one("view.go", "max(p.monotonic-o.opened, p.now-o.openedAt) <= p.suspicion", "true"),
		own("TestSuspicionsOutsideWindowDoNotCount"), "Error Trace"},
	{"an erasure that hears no more than the first quorum",
		one("erasing.go", "	return o.req.Kind == paxos.Erase && p.couldComplete(suspects, o.unanswered())\n", "	return false\n"),
		text("deadlines"), "Error Trace"},
	{"erase by key instead of by rev",
		one("decide.go", "		if cur.Covers(r.Rev) {\n", "		if !cur.Rev.IsZero() {\n"),
		search("rounds-3"), "VIOLATION: erase"},
	{"erase without a look at the ties",
		one("decide.go", "	case v.erasable, ", "	case v.erasable || r.Kind == paxos.Erase, "),
		search("rounds-3"), "VIOLATION: tie"},
	{"the ties of another entry",
		one("view.go", "return v.Entry.Live() && v.Entry.Rev == e.Rev }", "return v.Entry.Live() && !e.Rev.IsZero() }"),
		search("rounds-3"), "VIOLATION: tie"},
	{"collect before all hold one ballot",
		one("read.go", "		if o.read.answers.Answered() {\n			p.collect", "		if o.read.answers.Outcome() == paxos.Reached {\n			p.collect"),
		search("collect-4"), "VIOLATION: answer"},
	{"floor not raised",
		one("acceptor.go", "m.Ballot, m.Ballot, out)\n", "paxos.Ballot{}, m.Ballot, out)\n"),
		search("collect-4"), "VIOLATION: answer"},
	{"a retried put that guesses",
		one("retry.go", "indeterminate, !v.collected.Less(earliest)\n", "indeterminate, false\n"),
		search("retry-3"), "VIOLATION: retry"},
	{"a retried put that trusts an unchosen successor",
		one("retry.go", "return v.finish(cur, tookEffect(r, rev, cur)), true\n", "return decision{result: tookEffect(r, rev, cur)}, true\n"),
		search("retry-3"), "VIOLATION: answer"},
	{"a retried put that takes every later entry for another's", one("retry.go", " && !horizon.Less(earliest)\n", " && false\n"),
		search("retry-after"), "VIOLATION: retry"},
	{"an entry that does not tell what it came after", one("decide.go", "&paxos.Entry{Rev: b, After: v.collected}", "&paxos.Entry{Rev: b}"),
		search("retry-after"), "VIOLATION: retry"},
	{"a put that hears what was chosen and forgets what it sent",
		one("proposer.go", "decide(&o.req, paxos.Ballot{}, view{", "decide(&paxos.Request{Kind: paxos.Put}, paxos.Ballot{}, view{"),
		own("TestPutUsesLearnedEntry"), "Error Trace"},
	lateCollect,
	{"a member that votes for a fast put whatever it holds",
		one("acceptor.go", "r != nil && m.Over.Less(r.held.Ballot):\n", "r == nil && m.Over.Less(paxos.Ballot{}):\n"),
		search("fast-3"), "VIOLATION: chain"},
	{"a fast put that answers what one other member told",
		one("fast.go", "	o.req.Sent = nil\n	v := p.view(o)\n",
			"	o.req.Sent = nil\n	v := p.view(o)\n	v.known = true\n"),
		search("fast-3"), "VIOLATION: "},
	{"a fast put below the floor", one("acceptor.go", "; !p.Less(b) {\n", "; !p.Less(b) && (m.Entry == nil || a.read(m.Key) != nil) {\n"),
		search("fast-3"), "VIOLATION: "},
	{"a member that votes for a fast put whatever it has collected",
		one("acceptor.go", "	return !m.Entry.Prev.IsZero() || !m.Entry.After.Less(a.locate(m.Key).slot.collected)\n", "	return true\n"),
		own("TestFastPutOfNewMemberGetsNoVoteAboveCollected"), "Error Trace"},
	{"a fast put that replaces what only its own node suspects", one("fast.go", ", Suspects: suspects}", "}"),
		search("fast-3"), "VIOLATION: tie"},
	{"a member that votes for a fast put, though it does not suspect what that replaces",
		one("acceptor.go", " && a.Ties.Worst(now, r.held.Entry.Ties) != paxos.Holds\n", "\n"),
		search("fast-3"), "VIOLATION: tie"},
	{"a member that suspects another entry than the one replaced",
		one("acceptor.go", " && r.held.Entry.Rev == m.Entry.Prev", ""),
		own("TestSuspectedEntryIsErasedInOneRoundTrip"), "an earlier entry"},
	{"an entry left to a candidate for ever",
		one("eraser.go", "n.hasLocalCandidate(key):\n			l.delegated++\n", "n.hasLocalCandidate(key):\n"),
		own("TestEntryErasedAfterCandidateLeaves"), "Error Trace"},
	{"a retried put that looks at nothing",
		one("decide.go", "	if r.Writes() && r.IsRetry() {\n", "	if r.Writes() && len(r.Sent) > 99 {\n"),
		search("retry-3"), "VIOLATION: "},
}
