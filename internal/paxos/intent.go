package paxos

// IntentTag begins the values that a transaction writes before it is decided: the intents that lock
// its keys, and its record. No encoded term begins with it. Rounds treat them like any other value;
// package txn interprets them.
const IntentTag = 0xFE

// IsIntent reports whether e, which may be nil, is live and its value begins with IntentTag.
func (e *Entry) IsIntent() bool {
	return e != nil && e.Value != "" && e.Value[0] == IntentTag && !e.Tombstone
}

// HasIntent reports whether the record has an intent, which needs CapTxn on the wire and format 6
// on disk.
func (r KeyRecord) HasIntent() bool {
	return r.Held.Entry.IsIntent() || r.Provisional.Proposed().IsIntent()
}
