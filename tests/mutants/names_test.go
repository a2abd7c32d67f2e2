package mutants

const (
	returnedSilently = "returned silently"
	didNotReturn     = "the name did not return"
	notCollected     = "the tombstone is not collected"
)

// names are mutants of the rules by which a name returns only to its last holder.
var names = []fault{
	{"a reclaim of a key without a record",
		one("reclaim.go", "cur == nil || cur.Value != r.Value", "cur != nil && cur.Value != r.Value"),
		seeds("names"), returnedSilently},
	{"a reclaim over the tombstone of another holder",
		one("reclaim.go", "cur == nil || cur.Value != r.Value", "cur == nil || !cur.IsRetained() && cur.Value != r.Value"),
		seeds("names"), returnedSilently},
	{"a reclaim over the erasable entry of another holder",
		one("reclaim.go", "cur == nil || cur.Value != r.Value", "cur == nil || cur.Tombstone && cur.Value != r.Value"),
		seeds("names"), returnedSilently},
	{"a retained tombstone that its proposer collects",
		one("collect.go", " || o.plan.propose.IsRetained() {", " {"),
		own("TestNameReturnsAfterUndisputedPartitions"), didNotReturn},
	{"a retained tombstone that a sweep queries",
		one("retention.go", "slices.DeleteFunc(n.Acceptor.Tombstones(limit), n.retains)", "n.Acceptor.Tombstones(limit)"),
		own("TestRetainedTombstoneIsQuietAndThenCollected"), "a retained tombstone causes messages"},
	{"a retained tombstone that the collect of an earlier one deletes",
		one("read.go", "p.local.Retains(o.req.Key)", "false"),
		own("TestCollectOfEarlierTombstoneKeepsRetainedOne"), didNotReturn},
	{"a retention that follows the wall clock",
		one("retention.go", "n.clock.monotonic-t.at <", "n.clock.now-int64(e.Rev.Counter/paxos.Micro) <"),
		own("TestNameReturnsAfterUndisputedPartitions"), didNotReturn},
	{"a retention that continues that of an earlier tombstone",
		one("retention.go", "if t.rev != e.Rev {", "if !known {"),
		own("TestEachTombstoneHasItsOwnRetention"), didNotReturn},
	{"a retention that never ends",
		one("retention.go", "if t.rev != e.Rev {", "if true {"),
		own("TestRetainedTombstoneIsQuietAndThenCollected"), notCollected},
	{"an erased key that counts as the exit of the holder",
		one("reclaim.go", "toKey := func(g paxos.Tie) bool { return g.Kind == paxos.TieKey }", "toKey := func(paxos.Tie) bool { return false }"),
		own("TestOnlyNameOfRunningProcessIsRetained"), "the tombstone is not retained"},
	{"a relinquished name that is retained",
		one("reclaim.go", "if r.Relinquished || ", "if "),
		own("TestOnlyNameOfRunningProcessIsRetained"), notCollected},
	{"a retried delete of a name that denies its effect",
		one("retry.go", "	if cur.Tombstone { // that of a name", "	if false { // that of a name"),
		own("TestRetriedDeleteOfNameDoesNotDenyItsEffect"), "the delete denies its effect"},
}
