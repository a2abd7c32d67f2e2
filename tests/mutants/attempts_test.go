package mutants

// attempts are mutants of the rules for puts that are retried on another node, and of settling,
// that the model checker finds.
var attempts = []fault{
	{"a later attempt that ignores the earlier ones",
		one("request.go", " || !r.Earlier.IsZero() }", " }"),
		search("attempts-4"), "VIOLATION: retry"},
	{"a later attempt that returns an entry below the earlier windows",
		one("retry.go", "v.cur.Ballot.Counter <= r.Earlier.To ||", "false ||"),
		search("attempts-over"), "VIOLATION: retry"},
	{"a later attempt that replaces the entry of an earlier one",
		one("retry.go", "	return v.erasable\n", "	return false\n"),
		search("attempts-4"), "VIOLATION: retry"},
	{"a settle that writes nothing where the quorum holds nothing",
		one("decide.go", "propose: &paxos.Entry{Rev: b, After: v.collected, Tombstone: true}, result: done}", "result: done}"),
		search("settle-4"), "VIOLATION: settle"},
	{"a settle that trusts an entry chosen below the change",
		one("decide.go", "	v.known = v.known && v.cur.Ballot.Counter > r.Rev.Counter\n", ""),
		search("settle-4"), "VIOLATION: settle"},
}

// abandoned are mutants of the same rules that the model checker cannot find.
var abandoned = []fault{
	{"an attempt that creates its entry above its window",
		one("window.go", "return !w.IsZero() && b.Counter > w.To", "return false"),
		seeds("churn"), "took effect"},
	{"a later attempt whose ballots are within the earlier windows",
		one("proposer.go", "	p.counter.Observe(paxos.Ballot{Counter: max(r.Window.From, r.Earlier.To)})\n", ""),
		seeds("rounds"), "took effect"},
	{"a later attempt that returns a permanent entry from memory",
		one("start.go", "retried := r.IsRetry() && len(r.Ties) > 0", "retried := false"),
		own("TestRetryOfTiedPutIsNotServedFromMemory"), "Not equal"},
	{"a release that does not record its tombstone",
		one("settle.go", "		o.settle.erased = b\n", ""),
		seeds("rounds"), "a release reported no change"},
	{"a cancelled change that is not settled",
		one("proposer.go", "			p.settle(o.req.Key, o.unsettled(), out)\n		}\n", "		}\n"),
		seeds("rounds"), "settled"},
	{"a settle that ends without a quorum",
		one("background.go", " && o.req.Kind != paxos.Settle }", " }"),
		seeds("rounds"), "settled"},
}
