package mutants

// withTxns searches the schedules with transactions until one fails. Most mutants need a few seeds
// and the rarest about 100, but every change of package txn changes all schedules.
var withTxns = check{pkg: "sim", test: "^TestSeeds$", profile: "transactions", maxSeeds: 1000}

// intents are mutants of the core's handling of intents, and of package txn, that the simulator
// detects.
var intents = []fault{
	{"a watch that reports an intent",
		one("feed.go", "	case e.IsIntent():\n", "	case false:\n"),
		withTxns, "a watcher received an intent"},
	{"a watch that takes any later entry for the resolution of an intent",
		one("intents.go", " || e.Prev != p.intent.Rev", ""),
		withTxns, "left out without a sign"},
	{"a watch that ignores a gap before an intent",
		one("feed.go", "!intent.Prev.IsZero() && intent.Prev.Less(k.rev())", "true"),
		withTxns, "left out without a sign"},
	{"a watch that reports an erasure below the rev of a read lock",
		one("feed.go", "!intent.Prev.IsZero() && intent.Prev.Less(k.rev())", "false"),
		own("TestRevsIncreaseAfterGetReturnsRevOfReadLock"), "Error Trace"},
	{"a watch that reports a gap for the value behind a read lock",
		one("feed.go", "	case f.repeatsReported(key, k, e):\n", "	case false:\n"),
		own("TestValueBehindReadLock"), "Error Trace"},
	{"a watch that skips an unreported value behind a read lock",
		one("intents.go", "!k.rev().Less(p.intent.Prev) && ", ""),
		own("TestValueBehindReadLock"), "Error Trace"},
	{"a merged intent that is not indexed",
		one("acceptor.go", "	if h.Entry.IsIntent() {\n", "	if h.Entry.IsIntent() && h.Own {\n"),
		withTxns, "a wrong index of intents"},
	{"a resolved intent that stays in the index",
		one("acceptor.go", "		a.intents.Delete(key)\n", ""),
		withTxns, "a wrong index of intents"},
	{"a sweep that does not settle an outdated intent",
		one("internal/store/txn/sweep.go", "Kind: paxos.Settle", "Kind: paxos.Get"),
		withTxns, "still stores the intent or record"},
	{"a deleted record that commits its intents",
		one("internal/store/txn/record.go", "cur != nil && cur.Prev == r.rev", "cur == nil || cur.Prev == r.rev"),
		withTxns, "an uncommitted value was chosen"},
	{"a reader that aborts a committed intent",
		one("internal/store/txn/record.go", "cur != nil && cur.Prev == r.rev", "false"),
		withTxns, "not strictly serializable"},
	{"a validation that accepts a changed input",
		one("internal/store/txn/read.go", "if k.isInput && ", "if false && "),
		withTxns, "not strictly serializable"},
	{"a read lock that keeps the entry from before a plain write",
		one("internal/store/txn/readlock.go", "		k.found = k.latest\n", ""),
		withTxns, "not strictly serializable"},
	{"a read lock that replaces the intent of a write",
		one("internal/store/txn/readlock.go", "!other.isReadLock() || ", "other.isReadLock() && "),
		withTxns, "not strictly serializable"},
}
