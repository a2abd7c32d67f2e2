package mutants

// tornBackup is the failure of a check that finds a part of a transaction in a backup.
const tornBackup = "a backup has a part of a transaction"

const catchUpFile, changeLogsFile = "internal/store/txn/catchup.go", "internal/store/txn/changelogs.go"

// backups are mutants of the rules under "Backups" in docs/internals/protocol.md.
var backups = []fault{
	{"a backup that ends with its listing",
		one(catchUpFile, "	if err := b.catchUp(ctx); err != nil {", "	if err := ctx.Err(); err == nil {"),
		ofTxn("TestBackupHasWholeTransfers"), tornBackup},
	{"a backup that ends without a pause although keys are outdated",
		one(catchUpFile, "len(logs.outdated) == 0", "len(logs.outdated) <= fewKeys"),
		ofTxn("TestBackupHasWholeTransfers"), tornBackup},
	{"a backup that does not read the logs after a round",
		one(catchUpFile, "	return b.logs.readToEnd(ctx)\n", "	return nil\n"),
		ofTxn("TestBackupHasWholeTransfers"), tornBackup},
	{"a backup that does not read the logs in its pause",
		one(catchUpFile, "	if err := b.logs.readToEnd(ctx); err != nil {", "	if err := ctx.Err(); err != nil {"),
		ofTxn("TestBackupHasWholeTransfers"), tornBackup},
	{"a backup that does not check its pause",
		one(catchUpFile, "checkStillPaused(ctx, b.source, since)", "map[paxos.Rev]error{}[since]"),
		ofTxn("TestBackupHasWholeTransfers"), tornBackup},
	{"a backup that takes a later pause for its own",
		one("internal/store/txn/pause.go", " || pause.Since() != since", ""),
		ofTxn("TestBackupHasWholeTransfers"), tornBackup},
	{"a backup that reads only one reply of a log",
		one(changeLogsFile, "isComplete && inv.End", "true"),
		ofTxn("TestBackupHasWholeTransfers"), tornBackup},
	{"a backup that continues after a log has overflowed",
		one(changeLogsFile, " || inv.Next.Slot < from[i].Slot", ""),
		ofTxn("TestBackupHasWholeTransfers"), tornBackup},
	{"a backup that accepts a read below a member's rev",
		one(changeLogsFile, "!slices.ContainsFunc(l.outdated[key], rev.Less)", "true"),
		ofTxn("TestBackupAwaitsEntryThatIsChosenLater"), tornBackup},
	{"a backup that ignores the revs of its listing",
		one(changeLogsFile, "				l.recordReported(member, h)\n", "				_ = member\n"),
		ofTxn("TestBackupAwaitsEntryThatIsChosenLater"), tornBackup},
	{"a backup that ignores the rev of a tombstone",
		one(changeLogsFile, "	reported[member] = h.Rev\n", "	if !h.Tombstone {\n		reported[member] = h.Rev\n	}\n"),
		ofTxn("TestBackupAwaitsEntryThatIsChosenLater"), tornBackup},
	{"a backup that follows the log of one member",
		one(changeLogsFile, "		for _, h := range inv.Held {\n			l.recordReported", "		for _, h := range replies[0].Held {\n			l.recordReported"),
		ofTxn("TestBackupHasWholeTransfers"), tornBackup},
}
