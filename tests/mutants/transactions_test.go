package mutants

// The packages txn and bucket, relative to tests/.
const txnPackage, bucketPackage = "../internal/txn", "../internal/bucket"

// ofTxn is a test of package txn by its name.
func ofTxn(test string) check { return check{pkg: txnPackage, test: "^" + test + "$"} }

// transactions are mutants of the rules under "Transactions" in docs/protocol.md.
var transactions = []fault{
	{"a transaction without validation",
		one("internal/txn/commit.go", "		return a.validate(ctx, k)\n", "		return nil\n"),
		ofTxn("TestRandomSchedules"), "not strictly serializable"},
	{"an abort that does not delete the record",
		one("internal/txn/record.go", "paxos.Request{Kind: paxos.Delete, Key: r.key, Rev: r.rev}", "paxos.Request{Kind: paxos.Get, Key: r.key}"),
		ofTxn("TestAbortedOwnerRepeatsAlthoughItsKeysHaveNewRevs"), "Error Trace"},
	{"a record that is erased before its intents",
		one("internal/txn/sweep.go", "inParallel(lockedKeys, ", "inParallel(lockedKeys[:0], "),
		ofTxn("TestRecordOutlivesItsIntents"), "Error Trace"},
	{"a get that returns the old value of an intent",
		one("internal/txn/wait.go", "r.Kind == paxos.Get && (hasAwaitedWrite || passesReadLock) {", "r.Kind == paxos.Get && (hasAwaitedWrite || passesReadLock || true) {"),
		ofTxn("TestRandomSchedules"), "Error Trace"},
	{"locked keys that are not validated",
		one("internal/txn/commit.go", "k.intent != nil && revOf(cur) != k.intent.entry.Rev:", "k.intent != nil && false:"),
		ofTxn("TestErasedIntentAborts"), "Error Trace"},
	{"absent keys that are not locked",
		one("internal/txn/read.go", "k.write != nil || k.found == nil }", "k.write != nil }"),
		ofTxn("TestAbsentKeyIsLocked"), "Error Trace"},
	{"intents in the read cache",
		one("internal/bucket/listener.go", "if l.Entry.IsIntent() {", "if l.Entry.IsIntent() && false {"),
		check{pkg: bucketPackage, test: "^TestNoReaderSeesUncommittedValue$/^stale"}, "Error Trace"},
	{"a wait that ends with its caller",
		one("internal/txn/wait.go", "w.outlast(n.ctx)", "w.outlast(ctx)"),
		ofTxn("TestImpatientReadersAbortFailedOwner"), "Error Trace"},
	{"a record that is used again although an intent may still appear",
		one("internal/txn/commit.go", "return k.mayHaveIntent })", "return false })"),
		ofTxn("TestOwnerFailsAtEveryStep"), "Error Trace"},
	{"a transaction that ignores a backup",
		one("internal/txn/commit.go", "			return checkNotPaused(ctx, a.bucket)\n", "			return nil\n"),
		ofTxn("TestRandomSchedules"), "a backup has a part of a transaction"},
	{"a condition that holds on the intent of a delete",
		one("internal/txn/commit.go", "mayDelete(cur):", "false:"),
		ofTxn("TestHolderCannotWriteAfterCommittedDelete"), "Error Trace"},
	{"a transaction that never takes read locks",
		one("internal/txn/transaction.go", "isPessimistic: t.needsReadLocks()", "isPessimistic: false"),
		ofTxn("TestAttemptsDoNotGrowWithKeys"), "the transaction is starved"},
	{"read locks that are not read again",
		one("internal/txn/readlock.go", "open, err = a.findUnlocked(ctx, keys)", "open = nil"),
		ofTxn("TestLostReadLockIsTakenAgain"), "Error Trace"},
	{"a read lock that commits",
		one("internal/txn/intent.go", "committed && !in.isReadLock()", "committed"),
		ofTxn("TestReadLocksChangeNoValue"), "Error Trace"},
	{"an older transaction that waits for a younger one",
		one("internal/txn/readlock.go", "other.after < a.rank", "other.after != a.rank"),
		ofTxn("TestOlderTransactionTakesReadLockOfYounger"), "the older one has waited"},
	{"a read lock that replaces the intent of a write",
		one("internal/txn/readlock.go", "!other.isReadLock() || other.after", "other.isReadLock() && other.after"),
		ofTxn("TestReadLockWaitsForCommittedWrite"), "Error Trace"},
}
