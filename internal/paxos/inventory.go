package paxos

// An inventory lists the keys and revs that a member stores, without values: first all of them,
// slot by slot, and then the changes. It is a hint, not a vote: a watch reports an entry only after
// reading it.

// Messages between a member and a node that watches or lists keys.
type (
	// InventoryRequest requests the keys with Prefix that a member stores, starting at the cursor
	// From. If Only is not empty, it requests only the changes of those keys. Round matches replies
	// to requests.
	InventoryRequest struct {
		Round  uint64
		Prefix Key
		Only   []Key
		From   Cursor
		// MayWait allows the member to keep the request as a long poll, until there is a matching
		// change.
		MayWait bool
		// ForCaller is as in Query.
		ForCaller bool
	}
	// Inventory is the reply to InventoryRequest. It covers the range from From up to Next. If Next
	// belongs to another change log, the reader must start over.
	Inventory struct {
		Round  uint64
		Prefix Key
		From   Cursor
		Next   Cursor
		// End reports that the reader has caught up with the change log.
		End bool
		// Floor is the highest ballot of a tombstone collected in the listed slots. An entry below
		// it may have been erased.
		Floor Ballot
		Held  []HeldRev
		// EndGroup is nonzero in an ordered reply. Held then has the smallest keys, without revs,
		// of the slot groups from that of From.Slot up to, but excluding, EndGroup. If those groups
		// have more keys, Until is the last one in Held. Next equals From.
		EndGroup int
		Until    Key
		// WaitDeclined reports that the request had MayWait, but the member cannot keep it. Members
		// of release 0.1 keep none.
		WaitDeclined bool
		// ForCaller repeats that of the request.
		ForCaller bool
	}
)

// Cursor is a reader's position in the inventory of one member.
type Cursor struct {
	// Log identifies a change log of the member, and Seq is the first change in it that the reader
	// has not seen.
	Log, Seq uint64
	// Slot is the first slot that is not completely listed, or Slots if all are. After is the last
	// key listed in it.
	Slot  int
	After Key
	// Ordered requests the smallest keys above After, which may be in any slot, instead of a
	// listing by slot. Bytes is the reader's budget for the keys of all slots together, and Seq is
	// unused.
	//
	// Ordered is only a preference. A member may list by slot anyway, and its reply may repeat the
	// cursor without Ordered and Bytes.
	Ordered bool
	Bytes   uint64
}

// HeldRev is the rev of the entry that a member stores for a key; zero if it stores none.
type HeldRev struct {
	Key       Key
	Rev       Rev
	Tombstone bool
}
