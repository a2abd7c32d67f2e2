package mutants

func inDisk(test string) check { return check{pkg: "../internal/node/disk", test: "^" + test + "$"} }

// conversions are mutants of the order in which a conversion makes its steps durable.
var conversions = []fault{
	{"a plan of unsynced journals",
		one("internal/node/disk/conversion.go", "withFile(c.fs, path, vfs.File.Sync)", "withFile(c.fs, path, func(vfs.File) error { return nil })"),
		inDisk("TestConversionSyncsLastCommitOfRelease"), "storage: damaged"},
	{"an anchor before its plan is durable",
		one("internal/node/disk/files.go", "writeAndSync(f, content, 0)", "func() error { _, err := f.WriteAt(content, 0); return err }()"),
		inDisk("TestConversionResumesAfterCrash"), "storage: damaged"},
	{"an anchor in one write",
		one("internal/node/disk/conversion.go", "anchor[vfs.SectorSize:], vfs.SectorSize)", "anchor, 0)"),
		inDisk("TestConversionResumesAfterCrash"), "a power cut at step"},
	{"a log that gets its name beside an unsynced anchor",
		one("internal/node/disk/conversion.go", "c.anchor.file.Sync(); err != nil { // the last start", "error(nil); err != nil { // the last start"),
		inDisk("TestConversionResumesAfterTwoCrashes"), "two copies were mixed"},
	{"leaves that are freed before their batch is durable",
		one("internal/node/disk/convertcopy.go", "	return next, c.log.Commit(&b)\n",
			"	_ = c.room.advance(max(c.plan.Unread(next), anchorBytes), c.room.total)\n	return next, c.log.Commit(&b)\n"),
		inDisk("TestConversionResumesAfterCrash"), "storage: damaged"},
	{"a resumption that trusts an unsynced batch",
		one("internal/node/disk/convertcopy.go", "	for limit := c.batchBytes(); ; limit /= 8 {\n", `	if at, err := c.plan.ReadCursor(c.metadata.conversion); err == nil {
		c.room.unread = c.plan.Unread(at)
		_ = c.room.release(c.room.length)
	}
	for limit := c.batchBytes(); ; limit /= 8 {
`),
		inDisk("TestConversionResumesAfterTwoCrashes"), "a power cut at step"},
}
