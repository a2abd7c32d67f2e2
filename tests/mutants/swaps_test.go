package mutants

// swaps are mutants of the rules for swaps and deletes that the model checker or a test of the core
// finds.
var swaps = []fault{
	{"a swap of another rev",
		one("decide.go", "r.Swaps() && cur.Rev == r.Rev && ", "r.Swaps() && "),
		search("swap-retry"), "VIOLATION: swap"},
	{"ancestors that are dropped without raising the horizon",
		[]edit{{"swap.go", "len(l.Ancestors) < paxos.MaxAncestors:", "len(l.Ancestors) < 1:"},
			{"swap.go", "			l.Horizon = paxos.MaxBallot(l.Horizon, rev)\n", ""}},
		search("swap-retry-deep"), "its own write took effect"},
	{"a retried delete that overlooks the collection of its own tombstone",
		one("retry.go", "!v.collected.Less(earliest)", "earliest.Less(v.collected)"),
		search("delete-retry"), "VIOLATION: retry"},
	{"a retried swap that succeeds before it is chosen",
		one("retry.go", "return v.finish(cur, tookEffect(r, cur.Rev, cur)), true", "return decision{result: tookEffect(r, cur.Rev, cur)}, true"),
		search("swap-retry"), "VIOLATION: answer"},
	{"a later attempt of a delete that denies the tombstone of an earlier one",
		one("retry.go", "return cur.Lineage != nil && cur.Prev == r.Rev", "return false"),
		search("delete-attempts"), "VIOLATION: retry"},
	{"a later attempt of a swap that takes the ancestors for those of others",
		one("retry.go", ", !r.Earlier.IsZero():", ":"),
		search("swap-attempts"), "VIOLATION: retry"},
	{"a merge that skips swapped entries",
		one("merge.go", "case kr.Held.Entry != nil && held", "case kr.Held.Entry != nil && !kr.HasLineage() && held"),
		search("swaps-replace"), "VIOLATION: "},
	{"a queued swap that is failed by a round that began before it",
		one("swap.go", "x.queue.joinedAt >= o.ballot.Counter || ", ""),
		own("TestSwapIsNotFailedByEarlierRound"), "Should be true"},
}

// tenures are mutants of the rules for tenures, which the simulator finds.
var tenures = []fault{
	{"an earlier deadline that continues the tenure",
		one("swap.go", " && paxos.Deadline(next) >= paxos.Deadline(old)", ""),
		seeds("renewals"), "seed "},
	{"a renewal that erases the keys tied to the entry",
		one("ties.go", "e.Supersedes(d.Rev)", "d.Rev.Less(e.Rev)"),
		seeds("swaps"), "gone, it says, and it is not"},
	{"a renewal of which the holder is notified as a loss",
		one("tracker.go", "l.Entry.Supersedes(o.Rev)", "o.Rev.Less(l.Entry.Rev)"),
		seeds("renewals"), "an owner told the end of what holds"},
	{"a holder that keeps its old deadline",
		one("groups.go", "if g == nil || o.deadline == 0 ||", "if g == nil || o.deadline == 0 || e != nil ||"),
		seeds("renewals"), "an owner told the end of what holds"},
	{"a renewed holder that is not notified of a partition",
		one("groups.go", "	} else {\n		g.timed.Add(o)\n	}\n", "	} else {\n		o.group = nil\n	}\n"),
		scenario("TestRenewedHolderNotifiedInPartition"), "an owner who was not told in time"},
}
