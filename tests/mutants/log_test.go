package mutants

import "slices"

// ofLog is a test of package seglog by its name.
func ofLog(test string) check {
	return check{pkg: "../internal/node/disk/seglog", test: "^" + test + "$"}
}

// inLog is an edit of a file of package seglog.
func inLog(file, old, new string) []edit { return one("internal/node/disk/seglog/"+file, old, new) }

// logModel stops at the first seed that fails.
var logModel = ofLog("TestModel")

// logRecovery finds the faults that show only after two crashes, or in one of few calls.
func logRecovery(after string) check { return ofLog("TestPowerCutAfterEachInterruptedCall$/^" + after) }

// longestOverwrites has only the values of 12 MiB. The shorter ones take ten seconds, and pass with
// most faults.
var longestOverwrites = ofLog("TestLongOverwritesKeepReserveFromAnotherProgram$/^12582912")

// badStart is a start that refuses a log after a crash, or finds contents that are not possible.
const badStart = "a start is wrong"

var withoutDirSync = inLog("tail.go", "		err = l.options.FS.SyncDir(l.dir())\n", "")

// logOrders are faults in the order of the log's writes and syncs.
var logOrders = []fault{
	{"a commit that is not synced",
		inLog("tail.go", "		return g.file.Sync()\n", "		return nil\n"),
		logModel, badStart},
	{"a failed sync that is repeated without its write",
		inLog("tail.go", "		return g.file.Sync()\n", "		return l.retry(g.file.Sync)\n"),
		logModel, badStart},
	{"a header with a length of the file that is not durable",
		inLog("tail.go", "		err = g.file.Sync()\n	}\n	if err == nil {\n		l.setLength(", "		l.setLength("),
		logRecovery("kill"), badStart},
	{"a new log whose directory is not synced",
		inLog("open.go", "		err = o.FS.SyncDir(l.dir())\n", ""),
		logModel, badStart},
	{"a next segment that is not synced",
		inLog("tail.go", "		err = g.file.Sync()\n	}\n	if err == nil {\n		err = l.options.FS.SyncDir(", "		err = l.options.FS.SyncDir("),
		logModel, badStart},
	{"a commit over the remains of a failed one",
		inLog("tail.go", "		w.failure = err\n", ""),
		ofLog("TestNothingIsWrittenOverFailedCommit"), "in chain but got nil"},
	{"a next segment whose directory is not synced", withoutDirSync, logModel, badStart},
	{"a seal before the next segment is durable",
		slices.Concat(withoutDirSync, inLog("tail.go", "	l.enlist(next)\n",
			"	l.enlist(next)\n	if err := l.options.FS.SyncDir(l.dir()); err != nil {\n		return err\n	}\n")),
		logModel, badStart},
	{"a segment that is removed before the commit that retires it",
		inLog("clean.go", "		l.offerFrom(g)\n", "		l.offerFrom(g)\n		_ = l.options.FS.Remove(g.path)\n"),
		logModel, badStart},
	{"a segment that is recycled with its content",
		inLog("unlisted.go", "vfs.WriteZeros(g.file, 0, g.length)", "vfs.WriteZeros(g.file, 0, 0)"),
		logModel, badStart},
	{"a segment that is recycled before its zeros are synced",
		inLog("unlisted.go", "		err = g.file.Sync()\n", ""),
		logRecovery("kill"), badStart},
	{"a start that leaves the remains of a torn commit",
		inLog("open.go", "tail.end, tail.length-tail.end)", "tail.end, 0)"),
		logRecovery("kill"), badStart},
	{"a start that does not sync its zeros",
		inLog("open.go", "	return tail.file.Sync()\n", "	return nil\n"),
		logRecovery("power_cut"), badStart},
	{"a start that syncs the last commit without writing it",
		inLog("open.go", "g.rewrite(l.lastCommit, ", "g.rewrite(nil, "),
		logRecovery("error"), badStart},
	{"a start that does not sync a seal",
		inLog("open.go", "	return g.file.Sync()\n", "	return nil\n"),
		logRecovery("kill"), badStart},
	{"a start that takes blank sectors of a value for a torn commit",
		inLog("recover.go", "> h.blankSectors {", "> 0 {"),
		logModel, badStart},
}

// inPacked is an edit of a file of package packfs.
func inPacked(file, old, new string) []edit { return one("internal/node/disk/packfs/"+file, old, new) }

// packedOrders are faults in the order in which the table of the packed files changes.
var packedOrders = []fault{
	{"a root that is not synced",
		inPacked("commit.go", "	return s.options.Host.Sync()\n", "	if offsets[0] == 0 {\n		return nil\n	}\n	return s.options.Host.Sync()\n"),
		logModel, badStart},
	{"a root before its table is durable",
		inPacked("commit.go", "	return s.writeCopies(encoded, next.root.tablesAt())\n", "	_, err := s.options.Host.WriteAt(encoded, at)\n	return err\n"),
		logModel, badStart},
	{"a table that overwrites the current one",
		inPacked("commit.go", "		at += next.area.length / 2\n", ""),
		logModel, badStart},
	{"a packed file that is not zeroed",
		inPacked("commit.go", "vfs.WriteZeros(s.options.Host, x.at, x.length)", "s.options.Host.Allocate(x.at, x.length)"),
		ofPacked("TestNewBytesAreZero"), "is not zero"},
	{"a change that trusts a root from the page cache",
		inPacked("commit.go", "s.isSettled || !s.isUsed", "true"),
		ofPacked("TestPowerCutAfterFailedChange"), "a file is wrong"},
}

func ofPacked(test string) check {
	return check{pkg: "../internal/node/disk/packfs", test: "^" + test + "$"}
}

// logRecords are faults in which records are live.
var logRecords = []fault{
	{"a kill that is not carried",
		inLog("clean.go", "c.kills, remaining = append(c.kills, killed), remaining-killBytes", "remaining -= killBytes"),
		logModel, "is wrong"},
	{"a start that ignores how far the cleaner has come",
		inLog("load.go", "		first = max(first, l.header.cleaned)\n", ""),
		logModel, "is wrong"},
	{"a moved record that regains its flag",
		inLog("commit.go", "		c.bytes[at+stampBytes] &^= flagBit\n", ""),
		logModel, "is wrong"},
	{"a write that trusts the hash of a name",
		inLog("batch.go", "e.hasName(candidate.name)", "e.isRecord()"),
		ofLog("TestNamesWithOneHashStayDistinct"), "a read is wrong"},
	{"a read that trusts the hash of a name",
		inLog("read.go", "err == nil && !e.hasName(name)", "false"),
		ofLog("TestNamesWithOneHashStayDistinct"), "a read is wrong"},
	{"a replaced record that is removed before it is offered",
		inLog("clean.go", "		l.offerFrom(g)\n", ""),
		logModel, "is lost before it is offered"},
	{"a replaced record that outlasts one of its pieces",
		inLog("replaced.go", "return p.segment == g.number", "return false"),
		logModel, "a replaced record is lost before it is offered"},
	{"a wipe that deletes the pieces of its own batch",
		inLog("space.go", "d.growth, d.divisible = 0, 0", "d.growth = 0"),
		ofLog("TestWipeKeepsLongValueOfItsBatch"), "has a damaged value"},
	{"pieces of two batches with the same IDs",
		inLog("pieces.go", "placeOf(l.tail().number, l.tail().end)", "place(0)"),
		ofLog("TestPiecesOfUnfinishedBatchJoinNoOtherValue"), "has a damaged value"},
	{"a read that fails when the cleaner moves its record",
		inLog("read.go", "err != nil && l.lookUp(at.segment) == nil", "false"),
		ofLog("TestReadFollowsRecordThatTheCleanerMoves"), "a read is wrong"},
}

// logChecks are faults in the detection of damage.
var logChecks = []fault{
	{"a start that ignores the digest",
		inLog("load.go", "d.digest != l.header.digest || ", ""),
		ofLog("TestBadSectorIsRefusedUnlessInGarbage"), "damage is not noticed"},
	{"a damaged last commit that passes for a torn one",
		inLog("recover.go", "	l.lastCommit = commit\n	return false, nil\n",
			"	l.lastCommit = commit\n	r := l.newScanner(blockSize).reset(g, h.at.offset(), h.end())\n	for _, ok := r.next(); ok; _, ok = r.next() {\n	}\n	return r.damage != nil, nil\n"),
		ofLog("TestFlippedBitInLastCommitIsNoTornCommit"), "damage is not noticed"},
	{"a damaged last header that passes for a torn commit",
		inLog("recover.go", "err == nil && h.end() < written && !h.isSeal", "false"),
		ofLog("TestFlippedBitInLastCommitIsNoTornCommit"), "damage is not noticed"},
	{"a commit that passes for torn although a later one was written",
		inLog("recover.go", "written <= h.end() && ", ""),
		ofLog("TestZeroedSectorBeforeTornCommitIsNoTornCommit"), "damage is not noticed"},
	{"a truncated tail that passes for a shorter log",
		inLog("recover.go", "!h.isSeal && g.length < int64(h.fileLength)", "false"),
		ofLog("TestLostOrWrongFileIsRefused"), "is not noticed"},
	{"a start that ignores a seal without a next segment",
		inLog("open.go", "	case h.isSeal:\n		return last, missing(l.pathOf(segmentInfix, number+1))\n", ""),
		ofLog("TestLostSegmentsAtTheEndAreRefused"), "damage is not noticed"},
	{"a damaged value that gets a new checksum when it is moved",
		inLog("commit.go", "	c.bytes = append(c.bytes, e.bytes...)\n", `	c.bytes, _ = appendEntry(c.bytes,
		&Record{Name{e.kind, string(e.key())}, e.body(), string(e.value()), e.isFlagged, 0, e.pieces()})
`),
		ofLog("TestDamagedValueIsNeverServed"), "damage is not noticed"},
}

// logSpace are faults in the use of a full volume.
var logSpace = []fault{
	{"a cleaned segment that is never recycled",
		inLog("unlisted.go", "l.usage.spares < wantedSpares", "false"),
		ofLog("TestFullVolumeTakesOverwritesAndDeletions$/^a_greedy_program$/^3_MiB.*"), "disk full"},
	{"a long value that needs one file",
		inLog("space.go", "		if d.divisible > 0 {\n", "		if false {\n"),
		longestOverwrites, "disk full"},
	{"a reserve that is shorter than a value",
		inLog("reserve.go", "longest := l.longestValue()", "longest := int64(0)"),
		longestOverwrites, "disk full"},
	{"room that includes what the cleaner cannot free",
		inLog("space.go", "s.Used-l.withheld()", "s.Used-l.reserveSize()"),
		ofLog("TestLogOfManySegmentsHasTheRoomThatItReports"), "the reported room is missing"},
	{"a residue without the kills and the segments that are not full",
		inLog("clean.go", "*3/2 + blockSize/2", " + blockSize/2"),
		ofLog("TestFullLogTakesEvenOverwritesOfTinyRecords"), "disk full"},
	{"spare files that lack the room for what the cleaner cannot free",
		inLog("reserve.go", "max(l.withheld(), ", "max(size, "),
		ofLog("TestEvenlySpreadGarbageDoesNotStopCleaner"), "disk full"},
	{"growth that counts on the unused ends of segments",
		inLog("space.go", "	if d.growth <= 0 {\n", "	if true {\n"),
		ofLog("TestFullVolumeTakesOverwritesAndDeletions$/^a_greedy_program_and_no_reserve$/^8_MiB,_32_.*"), "disk full"},
	{"a reserve that is released without a sync of the directory",
		inLog("reserve.go", "{ _ = l.options.FS.SyncDir(l.dir()) }", "{}"),
		ofLog("TestFullCopyOnWriteVolumeGetsTheReserve"), "disk full"},
}
