package mutants

// freshReads are mutants of the rules for reads that follow an indeterminate change or the emptying
// of a bucket, and for what a restarted node knows about an absent member.
var freshReads = []fault{
	{"a get that does not wait for the settling of its key",
		one("settle.go", "return o.id < backgroundOp && p.IsUnsettled(o.req.Key)", "return false"),
		seeds("rounds"), "a result before an earlier change was settled"},
	{"an operation that overtakes a queued settle",
		one("settle.go", "	p.startSettle(o.req.Key, out)\n", ""),
		own("TestOperationsAwaitQueuedSettle"), "Error Trace"},
	{"current without a check of the generation",
		one("await.go", "checking := f.checkGeneration()", "checking := false"),
		own("TestNewSubscriberGetsNoEmptiedKey"), "Error Trace"},
	{"current before an indeterminate put is settled",
		one("feeds.go", "range fs.node.View().Unsettled(prefix) {", "range fs.node.View().Unsettled(prefix)[:0] {"),
		own("TestCurrentAwaitsOutcomeOfIndeterminatePut"), "Error Trace"},
	{"current for one key without a get",
		one("await.go", "; p.serial == 0 {", "; false {"),
		own("TestNewSubscriberToKeyAwaitsGet"), "Error Trace"},
	{"the marks of a downgraded member prove its capabilities",
		one("internal/paxos/membership/capabilities.go", "		m.progress.marks = slices.DeleteFunc(m.progress.marks, isMarkOf(name))\n", ""),
		own("TestDowngradedMemberIsUnknownAfterRestart"), "Error Trace"},
}
