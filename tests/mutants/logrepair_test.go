package mutants

var everyDamage = ofLog("TestEveryDamageIsRepaired")

const looksWhole = "looks whole"

// logRepairs are faults in what a store does about damage.
var logRepairs = []fault{
	{"a lost record that leaves the digest before it is restored",
		inLog("commit.go", "r.isPiece() || r.isLost", "r.isPiece()"),
		everyDamage, looksWhole},
	{"a healed log whose digest is right before its last batch",
		inLog("loss.go", "digest := digestOf(unknownRecords)", "digest := uint64(0)"),
		everyDamage, looksWhole},
	{"a healed log that continues in the place of a missing tail",
		inLog("loss.go", "[]uint32{0})) + 2", "[]uint32{0})) + 1"),
		everyDamage, looksWhole},
	{"a repair that leaves the records of unreadable kills",
		inLog("segment.go", "		if count > 0 {\n", "		if count < 0 {\n"),
		everyDamage, "the repair is incomplete"},
	{"a cleaner that moves a damaged value past the scrubber",
		inLog("clean.go", "			l.verifyValue(g, &e) // the scrubber may not have reached it\n", ""),
		ofLog("TestValueThatIsMovedPastScrubberIsVerified"), "damage is not noticed"},
	{"a write that trusts the name in a damaged head",
		inLog("read.go", " && e.hasIntactHead(id)", ""),
		ofLog("TestDamagedNameDoesNotPassForAnother"), "damage is not noticed"},
	{"a damaged intent that is loaded as a stub",
		one("internal/node/disk/record.go", "e.WithValue(e.Value[:1])", `e.WithValue("")`),
		inDisk("TestDamagedValueThatNoStubStandsForIsLostRecord"), "passes for a stub"},
}
