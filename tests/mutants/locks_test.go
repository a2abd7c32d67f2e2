package mutants

const overtaken = "a waiter is overtaken"

// failedNode is the simulator's scenario in which a waiter or the coordinator fails.
var failedNode = check{pkg: "sim", test: "^TestFailedNodeDelaysWaitersUntilItIsDetected$"}

// queues are mutants of the lock queue.
var queues = []fault{
	{"a turn for the newest waiter",
		one("queue.go", "n.ticket < first.ticket", "n.ticket > first.ticket"),
		seeds("locks"), overtaken},
	{"a client that puts although it knows of waiters on other nodes",
		one("waiters.go", " || w.isMarked(key)\n", "\n"),
		seeds("locks"), overtaken},
	{"a direct put that keeps losing its rounds outside the queue",
		one("watches.go", "		w.onNack(m.Key, out)\n", ""),
		seeds("locks"), overtaken},
	{"tickets from the local clock alone",
		[]edit{{"waiters.go", "w.lastTicket+1, w.node.Counter(), ", "w.lastTicket+1, "}, {"waiters.go", "	w.lastTicket = max(w.lastTicket, m.Number)\n", ""}},
		seeds("locks"), overtaken},
	{"a turn that ends only by its timeout",
		one("queue.go", "q.turnOf == from.Name && m.Used == q.turn", "q.turnOf == from.Name && m.Used > q.turn"),
		seeds("locks"), "a lock is handed over late"},
	{"a report that is not repeated",
		one("waiters.go", "	w.repeatReports(now, out)\n", ""),
		seeds("locks"), "still waits for the lock"},
	{"a second turn for a waiter whose put is running",
		one("waiters.go", "if l.turn == 0 && !l.direct {", "if true {"),
		seeds("locks"), "a turn during a turn"},
	{"a queue message for a node without the capability",
		one("waiters.go", "w.node.Member.Supports(to.Name, paxos.CapLocks) == paxos.IsSupported {", "cfg != nil {"),
		seeds("locks"), "an extension without its capability"},
	{"a turn without a timeout",
		one("queue.go", "q.turnEnd <= now", "q.turnEnd < 0"),
		failedNode, "acquisitions within"},
	{"a coordinator that is never passed over",
		one("waiters.go", "return unresponsive || ", "return unresponsive && false || "),
		failedNode, "acquisitions within"},
	{"a turn in advance that is never revoked",
		one("queue.go", "	w.revokeOvertakingTurn(q, out)\n", ""),
		check{test: "^TestOrderSurvivesCoordinatorFailure$"}, "does not get the key"},
	{"a disconnected node that keeps its position",
		one("watches.go", "	w.dropFromQueues(name, out)\n", ""),
		failedNode, "acquisitions within"},
	{"waiters that stay with a disconnected coordinator",
		one("watches.go", "	w.dropFromQueues(name, out)\n	w.followCoordinators(out)\n", "	w.dropFromQueues(name, out)\n"),
		failedNode, "acquisitions within"},
}
