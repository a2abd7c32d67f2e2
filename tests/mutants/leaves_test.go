package mutants

const (
	deployFails    = "a deploy loses the quorum or halts"
	successorWaits = "a successor waits"
	seatIsLost     = "a clean stop loses its seat without a successor"
	delayIsSkipped = "the delay was skipped"
)

// leaves are mutants of the rules for clean stops and rolling deploys.
var leaves = []fault{
	{"a leaving member that replies that it stays",
		[]edit{
			one("leave.go", "m.departure == paxos.Staying && suitable", "suitable")[0],
			one("leave.go", "p.leave.stays && !p.leave.leaving", "p.leave.stays")[0],
		},
		seeds("deploys"), deployFails},
	{"a stop that counts a member that is still merging",
		one("leave.go", "m.stays(n) && m.votes(n)", "m.stays(n)"),
		own("TestSecondStopWaitsForReplacementAndMerge"), "Error Trace"},
	{"a handover by a member that has promised to stay",
		one("leave.go", "slices.ContainsFunc(m.cfg.Members(), m.hasPromised)", "false"),
		own("TestMemberThatPromisedToStayKeepsItsSeat"), "Error Trace"},
	{"a handover with the promises of a quorum",
		one("configround.go", "if s.kind == stepHandover {", "if false {"),
		own("TestHandoverNeedsPromisesOfAllMembers"), "Error Trace"},
	{"a promise from a member that is about to exit",
		one("configvotes.go", "case m.departure == paxos.Left:", "case false:"),
		own("TestHandoverNeedsPromisesOfAllMembers"), "Error Trace"},
	{"a handover before all members have replied",
		one("leave.go", " || m.isQuorum(m.mayStay)", ""),
		own("TestSlowReplyCausesNoHandover"), "Error Trace"},
	{"a replaced member that stops before the others adopt",
		one("leave.go", "m.present(n) && m.inSameEpoch(n)", "m.present(n)"),
		own("TestReplacedMemberWaitsUntilOthersAdopt"), "Error Trace"},
	{"a handover from a disk to an in-memory spare",
		one("leave.go", " && m.mayTakeSeat(m.self, from)", ""),
		own("TestStopDoesNotWaitInVain"), "Error Trace"},
	{"a spare that is ready while a member is unavailable",
		one("successor.go", " && len(m.Unavailable()) == 0", ""),
		own("TestNewSpareArrivesWhenAllMembersVote"), "Error Trace"},
	{"a spare that trusts a relay's view of a member",
		one("successor.go", "waited || !relayed && ", "waited || (relayed || true) && "),
		own("TestNewSpareWaitsForMemberBehindRelay"), "Error Trace"},
	{"a clean stop that loses its seat without a new node",
		one("successor.go", " || !m.peers[old.Name].leave.succeeded", ""),
		seeds("successions"), seatIsLost},
	{"no Leave from a member that may stop at once",
		one("leave.go", "m.sendLeave(out) // even", "m.tickLeave(out) // even"),
		seeds("successions"), successorWaits},
	{"a Leave that waits for the disk",
		one("leave.go", "n.stepVolatile(now, out, n.Member.Leave)", "n.stepMembership(now, out, n.Member.Leave)"),
		own("TestLeaveDoesNotWaitForTheDisk"), "the Leave has not arrived"},
	{"members that propose no successor",
		one("successor.go", "succession.new, ok = m.successorOf(old)", "succession.new, _ = m.successorOf(old)"),
		seeds("successions"), successorWaits},
	{"an in-memory successor of a persistent member",
		one("successor.go", "range m.candidatesFor(old)", "range m.seatCandidates()"),
		seeds("successions"), seatInMemory},
	{"a successor while several members are absent",
		one("successor.go", "len(m.Up()) < len(m.cfg.Seats)-1", "false"),
		own("TestSuccessorWaitsWhileSeveralMembersAreAbsent"), delayIsSkipped},
	{"a restarted member that takes every node for a successor",
		one("successor.go", "incarnation < m.incarnation.Incarnation || ", ""),
		own("TestLateConnectionAfterAStartIsNoSuccessor"), delayIsSkipped},
	{"a member that is taken for a successor",
		one("successor.go", " || containsName(m.cfg.Members(), name)", ""),
		own("TestLateConnectionOfAMemberIsNoSuccessor"), delayIsSkipped},
}
