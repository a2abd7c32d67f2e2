package mutants

// stalled are mutants of the rules for a node whose disk hangs.
var stalled = []fault{
	{"a stalled node that starts fast puts",
		one("fast.go", "case p.local.Stalled():", "case false:"),
		own("TestStalledNodeServesThroughOtherMembers"), "Error Trace"},
	{"a stalled node that keeps waiting for the local promise",
		one("stall.go", "	n.runVolatile(out, n.proposer.BypassLocal)\n", ""),
		own("TestStalledNodeServesThroughOtherMembers"), "the put that waited for the local promise"},
	{"a stalled proposer that stays in its epoch",
		one("stall.go", "next.Epoch > ours.Epoch", "next.Epoch > ours.Epoch && false"),
		own("TestStalledNodeFollowsNewEpoch"), "Error Trace"},
	{"a stalled node that does not notify its observer",
		one("stall.go", "		out.Missed = append(out.Missed, m)\n", "		_ = m\n"),
		own("TestStalledNodeNotifiesObserver"), "Error Trace"},
	{"a stalled node that holds messages without a bound",
		one("stall.go", "	return n.Backlog() < MaxBacklog\n", "	return true\n"),
		own("TestStalledNodeBoundsBacklog"), "Error Trace"},
	{"a stalled replica that replies before its write is durable",
		one("stall.go", "	return n.commits.Add(slot, w)\n", "	return n.stall.active || n.commits.Add(slot, w)\n"),
		own("TestStalledNodeDoesNotVote"), "a vote that is not durable"},
}
