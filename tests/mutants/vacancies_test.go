package mutants

// vacatedStates are mutants of vacated seats that the model checker finds.
var vacatedStates = []fault{
	{"a source that lost its seat to a placeholder",
		one("plan.go", "s.Done+1 == c.MergeEpoch(p.Self)", "s.Done+2 >= c.MergeEpoch(p.Self)"),
		search("vacate-replace"), anyViolation},
	{"an outdated record that survives the return to a vacated seat",
		one("replication.go", "transfer.Merge, m.inherited", "transfer.Merge, false"),
		search("vacate-return"), anyViolation},
}

// vacancies are mutants of vacated seats that the simulator finds.
var vacancies = []fault{
	{"an absent member that counts as a source",
		[]edit{
			{"retention.go", "done+1 == m.cfg.MergeEpoch(reader)", "done+2 >= m.cfg.MergeEpoch(reader)"},
			{"plan.go", "s.Done+1 == c.MergeEpoch(p.Self)", "s.Done+2 >= c.MergeEpoch(p.Self)"},
		},
		seeds("vacancies"), ": agreement: "},
	{"a vacated seat that is taken without a merge",
		one("config.go", "	d.unseat(old)\n	d.seat(Seat{Node: n, Since: d.Epoch, Replaced: true})",
			"	d.unseat(old)\n	d.seat(Seat{Node: n, Since: d.Epoch, Replaced: !old.IsPlaceholder()})"),
		seeds("vacancies"), "a merge missed a chosen entry"},
	{"a returning member that keeps the records of deleted keys",
		one("retention.go", "m.inherited = m.acceptor.Len() > 0", "m.inherited = m.acceptor.Len() > 0 && !m.cfg.Has(m.self.Placeholder())"),
		seeds("vacancies"), "seed "},
	{"a collection that does not wait for a disconnected member",
		[]edit{
			{"collect.go", " || !p.allConnected() || ", " || "},
			{"collect.go", "range p.members {", "range p.up {"},
		},
		seeds("vacancies"), "collected before all hold it"},
	{"a seat vacated without a pass",
		one("vacancy.go", "reply.Members = slices.Clone(r.currentWithout)", "reply.Members = m.failedMembers()"),
		seeds("vacancies"), "a seat vacated before a quorum has its entries"},
	{"an earlier vacating that is completed without a pass",
		one("vacancy.go", "remaining >= next.Quorum() && areCurrent", "remaining >= next.Quorum() && (areCurrent || true)"),
		check{pkg: "sim", test: "^TestUndecidedVacancyLosesNoKey$"}, "one lost disk loses a key"},
	{"a pass that precedes the failure in the view of another member",
		one("vacancy.go", "return v.now >= v.confirmedUntil || !slices.Contains(v.confirmed, n)", "return v.now < 0"),
		own("TestPassBeforeVacatingFollowsTheFailureOnEveryMember"), "the entry has one copy"},
	{"a recovery that removes a survivor",
		one("configround.go", "return !m.isRecoveryBarred", "return true"),
		own("TestRecoveryRemovesNoSurvivor"), "a survivor has lost its seat"},
	{"a seat vacated although there is room",
		one("vacancy.go", "blocksCollections := m.isBurdened()", "blocksCollections := staysDown || m.isBurdened()"),
		seeds("vacancies"), "a seat vacated without need"},
	{"a seat that is not vacated for tombstones",
		one("vacancy.go", "blocksCollections := m.isBurdened()", "blocksCollections := false && m.isBurdened()"),
		seeds("vacancies"), "seed "},
}
