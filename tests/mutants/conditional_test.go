package mutants

// conditionals are mutants of the rules under "Conditional puts" in docs/internals/protocol.md.
var conditionals = []fault{
	{"a conditional put over a later entry",
		one("internal/paxos/proposer/conditional.go", "return v.cur.Entry.Rev != *r.Follows", "return false"),
		seeds("conditional"), "a conditional put was overtaken"},
	{"a conditional put after the collection of a later entry",
		one("internal/paxos/proposer/conditional.go", "return r.Follows.Less(v.collected)", "return false"),
		seeds("conditional"), "a conditional put was overtaken"},
	{"a conditional put that denies an entry which a minority may store",
		one("internal/paxos/proposer/decide.go", "isOvertaken(r, v) && r.IsRetry() &&", "false &&"),
		own("TestOvertakenRetryIsIndeterminate"), "Error Trace"},
}
