package paxos

// Messages of the lock queue, between a node with waiters for a key and the key's coordinator. They
// require CapLocks, are never relayed, and affect only the order in which the waiters put. See "The
// lock queue" in docs/internals/protocol.md.
type (
	// Waiting reports the sender's oldest waiter for a key. It replaces the sender's earlier
	// reports.
	Waiting struct {
		// Prefix is the key prefix of the bucket.
		Prefix, Key Key
		// Serial orders the reports of one incarnation.
		Serial uint64
		// Timestamp is the arrival time of the waiter, on a hybrid logical clock; 0 if no waiter is
		// left.
		Timestamp uint64
		// Used is the number of the last Proceed that the sender has used or declined.
		Used uint64
		// Seen is the entry that the last put has found or created, or in a report to a new
		// coordinator the entry that the sender stores. It is zero otherwise.
		Seen Rev
		// Putting reports that the waiter's put is running.
		Putting bool
		// Repeated marks a periodic repetition, to which the coordinator replies with Contended.
		Repeated bool
	}
	// Proceed gives the waiter with a timestamp its turn to put the key. With timestamp 0 it
	// revokes a turn that has not started.
	Proceed struct {
		Key       Key
		Timestamp uint64
		// Number identifies the turn. It is above all timestamps that the coordinator has received.
		Number uint64
		// Contended reports that the waiter had to wait, or that others are waiting.
		Contended bool
		// After, unless zero, gives the turn in advance: it starts when the erasure of that entry
		// does.
		After Rev
	}
	// Contended reports that a key has waiters, so that new clients of the receiver queue behind
	// them.
	Contended struct{ Key Key }
)
