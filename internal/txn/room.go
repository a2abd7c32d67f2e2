package txn

import "github.com/paxoskv/paxoskv/internal/paxos"

// An intent has both values of its key, so it grows the data even if its transaction does not. Such
// a transaction is admitted as a whole, and its intents are then never refused. Neither are the
// records and the resolutions, which finish admitted work.

// admit returns the class of the intents of an attempt that writes some keys, or ErrFull.
func (a *attempt) admit(written []*keyState) (paxos.Class, error) {
	growth, replaced := growthOf(written)
	switch {
	case growth > 0:
		return paxos.ClassData, nil
	case growth+replaced*lineageStepBytes > 0: // it may not free room
		return paxos.ClassRelease, a.bucket.CheckOverwriteRoom()
	}
	return paxos.ClassRelease, nil
}

// lineageStepBytes approximates the most that a transaction adds to the lineage of a key.
const lineageStepBytes = 128

// growthOf returns by how many bytes some writes grow the stored data, and how many values they
// replace.
func growthOf(written []*keyState) (growth, replaced int64) {
	for _, k := range written {
		if k.found != nil {
			growth -= paxos.StoredBytes(k.key, &paxos.Entry{Value: k.found.Value})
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
