package txn

import "github.com/paxoskv/paxoskv/internal/paxos"

// An intent has both values of its key, so it grows the data even if its transaction does not. So
// the transaction as a whole determines the class of its intents. The records and the resolutions
// are never refused, because they finish admitted work.

// classOf returns the class of the intents of an attempt that writes some keys.
func classOf(written []*keyState) paxos.Class {
	growth, replaced := growthOf(written)
	switch {
	case growth > 0:
		return paxos.ClassData
	case growth+replaced*lineageStepBytes > 0: // it may not free room
		return paxos.ClassOverwrite
	}
	return paxos.ClassRelease
}

// lineageStepBytes approximates the most that a transaction adds to the lineage of a key.
const lineageStepBytes = 128

// growthOf returns by how many bytes some writes grow the stored data, and how many values they
// replace.
func growthOf(written []*keyState) (growth, replaced int64) {
	for _, k := range written {
		if k.found != nil {
			growth -= paxos.StoredBytes(k.key, &paxos.Entry{}) + int64(k.found.ValueBytes())
		}
		if k.write.Value != "" {
			growth += paxos.StoredBytes(k.key, &paxos.Entry{Value: k.write.Value})
		}
		if k.found != nil && k.write.Value != "" {
			replaced++
		}
	}
	return growth, replaced
}
