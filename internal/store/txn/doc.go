// Package txn implements strictly serializable transactions on named keys of one bucket, with the
// single-key operations of the core. "Transactions" in docs/internals/protocol.md has the rules and
// the safety argument.
//
// The node that runs a transaction is its owner. Its transactions queue for the keys that they
// write (queue.go, enqueue.go). It locks keys by replacing their entries with intents (intent.go),
// reads all keys again, and decides with one swap (commit.go, record.go).
// After conflicts it also locks the keys that it reads (readlock.go). Any other request that finds
// an intent waits for the owner, and decides the transaction itself if that takes too long
// (wait.go). sweep.go removes what failed owners have left, and pause.go keeps transactions out of
// backups, which need that only for a moment (catchup.go, changelogs.go).
package txn
