package status

import "sync/atomic"

// Stats counts what happens on a node. All counts are totals since the node's start,
// unless documented otherwise.
type Stats struct {
	Puts, Gets                       atomic.Uint64 // requests
	PutsKnown, GetsKnown             atomic.Uint64 // those answered from memory, without a message
	ListedKeys                       atomic.Uint64 // keys that listings have read
	Nacks                            atomic.Uint64 // refusals received, because a higher ballot was promised
	NoQuorum, Indeterminate, Timeout atomic.Uint64 // requests that ended this way
	Busy                             atomic.Uint64 // requests refused because too many were running
	Erased                           atomic.Uint64 // tombstones learned
	FramesIn, FramesOut              atomic.Uint64
	MessagesIn, MessagesOut          atomic.Uint64
	BytesIn, BytesOut                atomic.Uint64
	Dropped                          atomic.Uint64 // messages that found an outbox full or a peer away
	BadFrames                        atomic.Uint64
	Commits, Writes                  atomic.Uint64 // batches that the disk has taken, and what they held
	Downs, Sweeps                    atomic.Uint64 // lost ties noticed, and sweeps of the monitor
	// Watched is how many processes the monitor observes now, and Monitors how many
	// monitors it has.
	Watched, Monitors atomic.Uint64
	// PutTime and GetTime are how long requests took, whatever their result, except those
	// answered from memory.
	PutTime, GetTime Histogram
	// PutResults and GetResults count the finished requests, except those answered from memory.
	PutResults, GetResults Results
	// SyncTime is how long the disk took for each of the Commits.
	SyncTime Histogram
	// ValueReads counts the values that were read from the disk. ValueReadTime is how long each
	// read took, which may have had several.
	ValueReads    atomic.Uint64
	ValueReadTime Histogram
	Entities      EntityStats
	Txns          TxnStats
}

// TxnStats counts the transactions that a node has run.
type TxnStats struct {
	// Commits counts the transactions that committed, and Conflicts those that failed by a false
	// condition.
	Commits, Conflicts atomic.Uint64
	// Aborts counts the attempts that were abandoned and repeated.
	Aborts atomic.Uint64
}

// Results counts requests by whether they succeeded.
type Results struct{ Succeeded, Failed atomic.Uint64 }

// Count adds one request.
func (r *Results) Count(succeeded bool) {
	if succeeded {
		r.Succeeded.Add(1)
	} else {
		r.Failed.Add(1)
	}
}
