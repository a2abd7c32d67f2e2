package mutants

// vacancies are mutants of the rules for vacated seats.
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
		one("vacancy.go", "covered := slices.DeleteFunc(slices.Clone(r.currentWithout), m.present)", "covered := absent"),
		seeds("vacancies"), "a seat vacated before a quorum has its entries"},
	{"a seat vacated although there is room",
		one("vacancy.go", "blocksCollections := isBurdened && (staysDown ||", "blocksCollections := staysDown || isBurdened && (staysDown ||"),
		seeds("vacancies"), "a seat vacated without need"},
	{"a seat that is not vacated for tombstones",
		one("vacancy.go", "isBurdened := m.Voting() &&", "isBurdened := false &&"),
		seeds("vacancies"), "seed "},
}
