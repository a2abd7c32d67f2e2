package paxos

// RecordOverhead is the size in bytes that each record counts besides its key, value and ties.
const RecordOverhead = 128

// StoredBytes returns the size that a key and its entry count toward the stored data, or 0 if the
// entry is nil or a tombstone. It is the same on all members, and for a stub.
func StoredBytes(key Key, e *Entry) int64 {
	if !e.Live() {
		return 0
	}
	size := RecordOverhead + len(key) + e.ValueBytes()
	for i := range e.Ties {
		size += len(e.Ties[i].Subject)
	}
	return int64(size)
}
