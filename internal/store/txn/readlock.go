package txn

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// An optimistic attempt needs all its keys unchanged for several round trips, which becomes less
// likely with each busy key. So later attempts are pessimistic: they take read locks before they
// call the plan, each key on its own, and a change of one key costs no other key its lock.
//
// A read lock is an intent that never commits. It delays writes, but no get. It has no record, so
// nodes of release 0.4 also resolve it to the old value. Instead of a new value it has the rank of
// its transaction. An older transaction takes the read lock of a younger one, and a younger one
// waits (wound-wait), so transactions lock their keys concurrently without a deadlock.

// optimisticAttempts is the number of failed attempts after which a transaction takes read locks.
const optimisticAttempts = 2

// maxCheapLockBytes is the largest value that the first pessimistic attempt locks although its key
// has had no conflict. A lock writes the value twice, and MaxBytes limits only the written keys.
const maxCheapLockBytes = MaxBytes / MaxSteps

// lockTimeFactor is the patience of a read lock, as a multiple of the transaction's age. The first
// lock must last until the busiest key is locked, which takes longer than the earlier attempts.
const lockTimeFactor = 8

// needsReadLocks reports whether the next attempt is pessimistic. A plan that outlasts every lock
// can commit only without locks, so its attempts alternate. A lock adds to the lineage of its key,
// so it needs the room of an overwrite.
func (t *transaction) needsReadLocks() bool {
	outlastsLocks := t.planTime >= maxPatience.duration()
	return t.failures >= optimisticAttempts && (!outlastsLocks || t.failures%2 == 0) &&
		t.bucket.HasOverwriteRoom()
}

// isReadLock relies on the tag of a rank, with which no user's value begins.
func (in intent) isReadLock() bool { return in.after != "" && in.after[0] == paxos.IntentTag }

// newRank returns a unique value that sorts after the ranks of older transactions.
func newRank(ctx context.Context, b Bucket) (paxos.Value, error) {
	now, err := b.Now(ctx)
	if err != nil {
		return "", err
	}
	rank := binary.BigEndian.AppendUint64([]byte{paxos.IntentTag}, uint64(now.UnixMicro()))
	return paxos.Value(append(rank, b.NewRecordKey()...)), nil
}

// readLockAll locks keys that have been read, and updates the entries that were found. When it
// returns, those entries have been current together.
//
// An erasure, an older transaction or an impatient request can remove a lock. Only that key is
// then locked again.
func (a *attempt) readLockAll(ctx context.Context, keys []*keyState) (err error) {
	if a.rank == "" {
		a.rank, err = newRank(ctx, a.bucket)
	}
	for _, k := range keys {
		k.latest = k.found
	}
	for open := keys; err == nil && len(open) > 0; {
		a.patience = max(a.patience, patienceFor(lockTimeFactor*time.Since(a.began)))
		err = inParallel(open, func(k *keyState) error { return a.readLock(ctx, k) })
		if err == nil {
			open, err = a.findUnlocked(ctx, keys)
		}
	}
	return definite(err)
}

// readLock follows the changes of a key until it has locked one of its entries, or its absence.
func (a *attempt) readLock(ctx context.Context, k *keyState) error {
	for waited := 0; ; {
		k.found = k.latest
		if k.latest.IsIntent() {
			other, err := intentOf(k.key, k.latest)
			if err != nil {
				return err
			}
			if !other.isReadLock() || other.after < a.rank {
				if err := a.awaitNext(ctx, k, other, waited); err != nil {
					return err
				}
				waited++
				continue
			}
			k.found = other.predecessor()
		} else if !a.needsReadLock(k) {
			return nil
		}
		lock := intent{patience: a.patience, before: valueOf(k.found), after: a.rank}
		placement := lock.placement(k.key, k.latest, nil)
		placement.Class = paxos.ClassRelease
		result, err := a.bucket.Run(ctx, placement)
		if err != nil {
			return err
		}
		if result.Mine {
			k.intent = &placedIntent{lock, k.key, result.Entry}
			return nil
		}
		k.latest, _ = liveEntry(result, nil) // after an unknown outcome, a put finds the entry
		k.hasConflict = true
	}
}

// awaitNext waits for the intent of another transaction, and reads the key again.
func (a *attempt) awaitNext(ctx context.Context, k *keyState, other *placedIntent, waited int) error {
	err := a.node.awaitOrPreempt(ctx, a.bucket, other, waited)
	if err == nil {
		k.latest, err = get(ctx, a.bucket, k.key)
	}
	return err
}

// needsReadLock reports whether the entry that was found is locked, instead of only read again.
func (a *attempt) needsReadLock(k *keyState) bool {
	if k.found != nil && a.bucket.IsPermanent(k.found) {
		return false
	}
	isBusy := k.hasConflict || a.conflicts[k.key]
	return isBusy || len(valueOf(k.found)) <= maxCheapLockBytes || a.failures > optimisticAttempts
}

// findUnlocked reads the keys, and returns those that have lost their lock or changed without one.
func (a *attempt) findUnlocked(ctx context.Context, keys []*keyState) ([]*keyState, error) {
	err := inParallel(keys, func(k *keyState) (err error) {
		k.latest, err = get(ctx, a.bucket, k.key)
		return err
	})
	if err != nil {
		return nil, err
	}
	unlocked := filter(keys, func(k *keyState) bool { return revOf(k.latest) != revOf(k.expected()) })
	for _, k := range unlocked {
		if k.intent != nil && k.found != nil && k.intent.isResolvedBy(k.latest) {
			a.noteRestored(k.key, k.found, k.latest.Rev)
		}
		k.intent, k.hasConflict = nil, true
	}
	return unlocked, nil
}

// behindReadLock returns the entry that cur locks if it is a read lock, and otherwise cur.
func behindReadLock(key paxos.Key, cur *paxos.Entry) *paxos.Entry {
	if !cur.IsIntent() {
		return cur
	}
	if in, err := intentOf(key, cur); err == nil && in.isReadLock() {
		return in.predecessor()
	}
	return cur
}

type awaitsReadLocksKey struct{}

// AwaitingReadLocks returns a context under which a get waits for a read lock too. A watch needs
// that, because it holds an intent back only for as long as its get runs.
func AwaitingReadLocks(ctx context.Context) context.Context {
	return context.WithValue(ctx, awaitsReadLocksKey{}, true)
}

func awaitsReadLocks(ctx context.Context) bool { return ctx.Value(awaitsReadLocksKey{}) != nil }
