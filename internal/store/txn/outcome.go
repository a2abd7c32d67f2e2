package txn

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Outcome returns the entry e of a key with the value that resolves its intent, or nil if the
// resolution deletes the key. It is for stored state that no owner can change any more, so a
// transaction that has not committed is aborted. read returns the entry or tombstone of a key, or
// nil.
//
// isDecided reports whether the entries show the decision. If not, the transaction may have
// committed in writes that read does not know.
func Outcome(key paxos.Key, e *paxos.Entry, read func(paxos.Key) (*paxos.Entry, error)) (_ *paxos.Entry, isDecided bool, err error) {
	in, err := intentOf(key, e)
	if err != nil {
		return nil, false, err
	}
	committed, isDecided, err := in.readDecision(read)
	if err != nil {
		return nil, false, err
	}
	resolution := in.resolution(committed)
	if resolution.Kind == paxos.Delete {
		return nil, isDecided, nil
	}
	resolved := *e
	resolved.Value = resolution.Value
	return &resolved, isDecided, nil
}

func (in *placedIntent) readDecision(read func(paxos.Key) (*paxos.Entry, error)) (committed, isDecided bool, err error) {
	if in.record.isZero() {
		return false, in.isReadLock(), nil
	}
	cur, err := read(in.record.key)
	switch {
	case err != nil || cur == nil:
		return false, false, err
	case cur.Tombstone:
		return false, cur.Prev == in.record.rev, nil
	case !in.record.isCommittedBy(cur):
		return false, false, nil
	}
	// An attempt that fails passes its record on, so the commit may be that of a later transaction.
	locked, err := decodeRecord(cur.Value)
	return slices.Contains(locked, in.key), true, err
}
