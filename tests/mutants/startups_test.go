package mutants

// startups is a search of starts and stops.
func startups(run string) check { return check{pkg: "explore", test: "^TestStartups$/^" + run + "$"} }

// schedules is a test of the simulator with schedules of its own.
func schedules(test string) check { return check{pkg: "sim", test: "^" + test + "$"} }

const seatInMemory = "an in-memory node takes a persistent seat"

// durableClusters are the mutants of the rules that keep a persistent cluster on its disks.
var durableClusters = []fault{
	{"an in-memory spare as a candidate for any seat",
		one("seatplan.go", "return !m.mayTakeSeat(n, old) })", "return false })"),
		startups("memory-spares"), seatInMemory},
	{"a persistent seat for any in-memory node, in the simulator",
		one("durability.go", "return !m.hasPersistentMember() || !m.mayBeInMemory(n)", "return true"),
		schedules("TestInMemorySparesLeavePersistentSeatsAlone"), seatInMemory},
	{"a persistent member that restarts in memory and keeps its seat",
		one("seatplan.go", " && m.mayTakeSeat(n, s.Node)", ""),
		startups("memory-spares"), seatInMemory},
	{"an in-memory member that loses its seat on the way to disks",
		one("durability.go", " || m.storageOf(old) == inMemory", ""),
		startups("memory-to-disks"), "has not regained its seat"},
	{"an in-memory member that keeps its seat beside persistent spares",
		one("seatplan.go", ", m.wantMoveToDisk}", "}"),
		startups("disks-beside-spare"), "stays in memory"},
	{"a move to a disk although the persistent nodes are no quorum",
		one("durability.go", "-len(withoutDisk) < m.cfg.Quorum()", "-len(withoutDisk) < 0"),
		own("TestInMemoryMembersHandOverToQuorumOfPersistentSpares"), "makes no durable cluster"},
	{"a spare that proposes itself for a seat of unknown storage",
		one("durability.go", "m.cfg.Has(m.self) && m.suitsCluster(n)", "m.suitsCluster(n)"),
		own("TestLateSpareDoesNotProposeItselfForPersistentSeat"), "Error Trace"},
	{"a node of unknown storage taken for a persistent one",
		one("durability.go", " || s == unknownStorage && m.Supports(n.Name, paxos.CapSpace) != paxos.Unsupported", ""),
		own("TestSpareOfUnknownStorageDoesNotReplacePersistentMember"), "Error Trace"},
	{"a recovery that gives a persistent seat to an in-memory node",
		one("recovery.go", "return !m.mayRetakeSeat(n) })", "return false })"),
		own("TestRecoveryGivesNoPersistentSeatToInMemoryNode"), "Error Trace"},
	{"a growth into memory",
		one("growth.go", " || !m.suitsCluster(n)", ""),
		own("TestPersistentClusterDoesNotGrowIntoMemory"), "Error Trace"},
	{"a first seat for an in-memory node beside persistent ones",
		one("durability.go", "return m.storageOf(n) == inMemory })", "return false })"),
		startups("first-start"), "gets a first seat"},
	{"a re-bootstrap of persistent members",
		one("durability.go", "return m.isPersistent() || m.hasPersistentMember()", "return false"),
		startups("empty-directories"), "a persistent node bootstraps again"},
	{"a re-bootstrap by nodes whose directories are all empty",
		one("durability.go", "return m.isPersistent() || m.hasPersistentMember()", "return m.hasPersistentMember()"),
		schedules("TestClusterWaitsForItsDirectories"), "Error Trace"},
	{"a re-bootstrap by an in-memory survivor of persistent members",
		one("durability.go", "return m.isPersistent() || m.hasPersistentMember()", "return m.isPersistent()"),
		own("TestInMemorySurvivorDoesNotBootstrapOverPersistentMember"), "Error Trace"},
	{"a vote of a persistent node for a re-bootstrap",
		one("configvotes.go", "	case env.Cluster == 0 && former != 0 && m.forbidsRebootstrap():\n", ""),
		own("TestPersistentNodeDoesNotVoteForRebootstrap"), "Error Trace"},
}

// secondClusters are the mutants of the rules against a second cluster.
var secondClusters = []fault{
	{"a bootstrap while a quorum of the seeds is unaccounted for",
		one("bootstrap.go", "len(names) < paxos.Quorum(m.size)", "len(names) <= paxos.Quorum(m.size)"),
		startups("first-start"), "seeds are unaccounted for"},
	{"a bootstrap of added nodes while all members are down",
		one("bootstrap.go", "len(names) < paxos.Quorum(m.size)", "len(names) <= m.size"),
		startups("added-nodes"), "seeds are unaccounted for"},
	{"a bootstrap that ignores the seeds, in the simulator",
		one("bootstrap.go", "isFirst && len(m.unaccountedBesides(by)) > 0", "isFirst && len(m.unaccountedBesides(by)) < 0"),
		schedules("TestNodesThatAreAddedDuringAnOutageWait"), "a second cluster"},
	{"a vote for a bootstrap although seeds are unaccounted for",
		one("configvotes.go", "q.Vote.Config.Former == 0)", "false)"),
		own("TestNodeDoesNotVoteForBootstrapWhileSeedsAreUnaccounted"), "Error Trace"},
	{"a silent seed taken for an uninitialized one",
		one("bootstrap.go", " && (!p.id.IsZero() || p.awaitsCluster)", ""),
		own("TestSilentSeedIsUnaccounted"), "Error Trace"},
	{"a write in the younger cluster",
		one("internal/paxos/machine/start.go", " && n.Member.RefusesWrites()", " && false"),
		startups("empty-directories"), "accepts a write beside an older cluster"},
	{"an older cluster that is not reported to the other nodes",
		one("configround.go", "		m.reportOlderCluster(out)\n", ""),
		schedules("TestAllNodesOfTheYoungerClusterRefuseWrites"), "Error Trace"},
	{"reports of an older cluster that sustain each other",
		one("older.go", "o.found != nil && m.cfg.Has(n) ||", "m.cfg.Has(n) ||"),
		schedules("TestAllNodesOfTheYoungerClusterRefuseWrites"), "a report outlasts its cause"},
}
