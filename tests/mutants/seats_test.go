package mutants

// astray is how a search ends whose noise counts, answers of other epochs and of other
// lives: the rounds that it disturbs lead nowhere.
const astray = "the search has lost a part of what may happen"

// epochs are the faults that belong to changes of seats.
var epochs = []fault{
	{"a vote before the state is merged",
		one("replica.go", "env.Epoch == 0 || !m.Voting() {", "env.Epoch == 0 || !m.Config().Has(r.self) {"),
		search("replace"), "VIOLATION: "},
	{"a merge from a member that may not vote",
		one("merge.go", "	if g.voters && !p.Voting {\n", "	if g.voters && !p.Voting && p.From.Slot < 0 {\n"),
		search("replace-2"), "VIOLATION: "},
	{"a promise forgotten by a restart",
		[]edit{
			{"config.go", "		if s.Node == n {\n", "		if s.Node.Name == n.Name {\n"},
			{"quorum.go", "		if t.members[i] == from && ", "		if t.members[i].Name == from.Name && "},
		},
		search("idle"), astray},
	{"an old epoch accepted",
		[]edit{
			{"gate.go", "	case env.Epoch < m.cfg.Epoch:\n", "	case env.Epoch < m.cfg.Epoch && env.Epoch == 0:\n"},
			{"replies.go", "	if env.Cluster != p.cfg.Cluster || env.Epoch != p.cfg.Epoch {\n", "	if env.Cluster != p.cfg.Cluster {\n"},
		},
		search("replace"), astray},
	{"phases of one ballot over two epochs",
		one("members.go", "		case o.queue.ownsKey:\n			p.prepare(o, out)\n", "		case o.queue.ownsKey:\n			p.sendRequest(o, o.phase, o.ballot.Counter, cfg.Members(), o.message, out)\n"),
		own("TestErasuresEndTogetherInANewEpoch"), "Error Trace"},
	{"promises that are not merged",
		one("merge.go", "paxos.MaxBallot(promised, kr.Promised)}", "promised}"),
		search("erase-replace-2"), "VIOLATION: answer"},
	{"a merge of too few members",
		one("merge.go", "- m.cfg.Quorum() + 1\n", "- m.cfg.Quorum()\n"),
		search("replace"), "VIOLATION: "},
	{"a merged copy counted as a vote",
		one("internal/paxos/acceptor/query.go", "held.Own && held.Epoch >= cfg.VotesSince()", "held.Epoch > 0"),
		search("replace"), "VIOLATION: answer"},
	{"a vote from before a change of size counted",
		one("internal/paxos/acceptor/query.go", "held.Own && held.Epoch >= cfg.VotesSince()", "held.Own"),
		search("any-2"), "VIOLATION: answer"},
	{"a snapshot before the epoch is adopted",
		[]edit{
			{"gate.go", "	case env.Epoch < m.cfg.Epoch:\n", "	case env.Epoch < m.cfg.Epoch && !merges(env.Body):\n"},
			{"gate.go", "	case env.Epoch > m.cfg.Epoch:\n", "	case env.Epoch > m.cfg.Epoch && !merges(env.Body):\n"},
			{"gate.go", "// Admits reports", `func merges(b paxos.Body) bool {
	_, request := b.(paxos.MergeRequest)
	_, state := b.(paxos.MergeState)
	return request || state
}

// Admits reports`},
		},
		search("replace"), "VIOLATION: "},
	{"a size changed without the merge",
		one("config.go", "	default:\n		return c.Reset.Epoch\n", "	default:\n		return 0\n"),
		search("shrink-grow-add"), "VIOLATION: "},
	{"the lower of two entries merged",
		one("merge.go", "kr.Held.Entry != nil && held.Less(kr.Held.Ballot):\n", "kr.Held.Entry != nil && held.IsZero():\n"),
		search("replace"), "VIOLATION: "},
	{"a floor that is not merged into records",
		one("merge.go", "Promised: st.Floor}}, out)\n", "Promised: a.read(key).promised}}, out)\n"),
		own("TestChunksReadAtDifferentTimesLoseNothing"), "a promise was lost"},
	{"the floor with the first part of a slot only",
		one("merge.go", "Floor: s.floor, Collected: s.collected}\n", "Collected: s.collected}\n	if from.Key == \"\" {\n		st.Floor = s.floor\n	}\n"),
		own("TestChunksReadAtDifferentTimesLoseNothing"), "a promise was lost"},
	{"a floor that is not merged into records of the part",
		one("merge.go", "; st.Covers(key) && ", "; st.To == \"\" && st.Covers(key) && "),
		own("TestChunksReadAtDifferentTimesLoseNothing"), "a promise was lost"},
	{"a part that leaves out a key",
		one("merge.go", "			st.To = k.key\n", "			st.To = k.key + \"!\"\n"),
		seeds("merges"), "seed "},
	{"a source read to the end when one lane is",
		one("merge.go", "	return !slices.ContainsFunc(s.streams, func(l stream) bool { return !l.done() })\n",
			"	return slices.ContainsFunc(s.streams, func(l stream) bool { return l.done() })\n"),
		seeds("merges"), "seed "},
	{"a seat for an earlier life of a member",
		one("seatplan.go", "s.Node.Name == n.Name && s.Node != old }", "false }"),
		own("TestEarlierIncarnationGetsNoSeat"), "Error Trace"},
	{"a member that keeps its records when it comes back",
		one("retention.go", "c.Has(m.self) && c.MergeEpoch(m.self) == 0, ", ""),
		own("TestReaddedMemberStartsEmpty"), "Error Trace"},
	{"survivors that do not wait for who may have a seat",
		one("recovery.go", "append(missing, m.missingInNextConfig()...)", "missing"),
		text("recovery"), "Error Trace"},
	{"a founding without the survivors that somebody voted for before",
		one("configround.go", " || r.dropsSurvivorState(last.Config)):\n", "):\n"),
		own("TestEmptyRebootstrapIsAbandonedWhenSurvivorReturns"), "Error Trace"},
}
