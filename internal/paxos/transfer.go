package paxos

// Role determines whether a spare stores the data, and whether it may get a seat.
type Role uint8

const (
	// Ordinary is a node that stores nothing as a spare.
	Ordinary Role = iota
	// Standby is a node that keeps a copy of the data as a spare, and is preferred for seats.
	Standby
	// Seatless is a node that is given no new seat.
	Seatless
)

// Holdings announces the role of a node, and how complete its data is. It belongs to no epoch, and
// requires CapRepair.
type Holdings struct {
	// Incarnation is the sender's current incarnation.
	Incarnation uint64
	Role        Role
	// CaughtUp is the last epoch of the envelope's cluster in which the sender, as a member, has
	// obtained every entry that was chosen before that epoch.
	CaughtUp Epoch
	// HasData reports that the sender has had a nearly current copy of the data since its start.
	HasData bool
}

// ExchangeID matches a reply of a pass to its request. No node uses one twice.
type ExchangeID struct{ Incarnation, Serial uint64 }

// Messages of a pass, in which a node compares its records with those of its sources, and copies
// what it lacks. They require CapRepair. See "Passes" in docs/internals/protocol.md.
type (
	// SummaryRequest requests the digests of a source's hash slots. Digest is that of all entries
	// of the sender. Merge requests what only a merge needs.
	SummaryRequest struct {
		ID     ExchangeID
		Digest Digest
		Merge  bool
	}
	// Summary is the reply to SummaryRequest.
	Summary struct {
		ID ExchangeID
		// Done is the source's MemberState.Done.
		Done Epoch
		// Promised is above the counter of every ballot that the source has promised.
		Promised uint64
		// Same reports that the source has the digest of the request, and replaces Slots. It is
		// never set for a merge.
		Same bool
		// Slots omits the empty slots.
		Slots []SlotSummary
	}
	// DifferenceRequest requests about Room bytes of the keys and ballots in which a source differs
	// from the sender.
	DifferenceRequest struct {
		ID    ExchangeID
		Slots []SlotSketch
		Room  int
		Merge bool
	}
	// Difference is the reply to DifferenceRequest. Slots has an item for at least the first
	// sketch.
	Difference struct {
		ID    ExchangeID
		Slots []SlotDifference
		// Served counts the requests that the source's acceptor has handled. A pass yields while it
		// rises.
		Served uint64
	}
	// Fetch requests about Room bytes of entries.
	Fetch struct {
		ID   ExchangeID
		Keys []Key
		Room int
	}
	// Fetched is the reply to Fetch. Held has an item for at least the first key, without an entry
	// if the source has none. Served is as in Difference.
	Fetched struct {
		ID     ExchangeID
		Held   []Held
		Served uint64
	}
)

// SlotSummary summarizes the records of a hash slot.
type SlotSummary struct {
	Slot    int
	Entries int
	Digest  Digest
	// Collected is the highest ballot of a tombstone collected in the slot, and Provisional reports
	// that the slot has a provisional vote. Both are set only for a merge.
	Collected   Ballot
	Provisional bool
}

// SlotSketch describes the entries of a hash slot from a position on. Their keys are divided into
// cells by their hashes, and Cells has two bytes of each cell's digest.
type SlotSketch struct {
	From  Place
	Cells string
}

// SlotDifference is a source's atomic comparison of a slot with a SlotSketch.
type SlotDifference struct {
	// Differing has a bit for each cell, which is set if its two bytes differ. Omitted is the
	// digest of the other cells, with which the receiver verifies that they are equal.
	Differing string
	Omitted   Digest
	// Listed has the records of the differing cells, and for a merge those with a provisional vote.
	// They are sorted, and end before the key To, unless that is empty.
	Listed []Listed
	To     Key
	// Collected is as in SlotSummary.
	Collected Ballot
}

// Listed describes a record without its entry.
type Listed struct {
	Key Key
	// Ballot is that of the entry, or zero if there is none.
	Ballot    Ballot
	Tombstone bool
	// EntryWeight is the approximate size of the entry in bytes.
	EntryWeight int
	// Proof is the result of Config.Proof.
	Proof       int
	Provisional *ProvisionalVote
}
