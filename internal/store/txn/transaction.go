package txn

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A Plan returns the steps of a transaction for the entries that it has read; nil stands for no
// entry.
type Plan func(entries []*paxos.Entry) ([]Step, error)

// The reasons for another attempt. Each leaves all values unchanged.
var (
	// errOutdated: the transaction would fail, but by entries that this node had only remembered.
	errOutdated = errors.New("outdated")
	// errConflict: another write or transaction has changed or locked a key.
	errConflict = errors.New("conflict")
	// errAborted: another request has aborted the attempt, or an intent was erased.
	errAborted = errors.New("aborted")
	// errPaused: a backup is running.
	errPaused = errors.New("paused")
)

// transaction is the state that lasts from one attempt to the next.
type transaction struct {
	node   *Node
	bucket Bucket
	reads  []paxos.Key
	plan   Plan
	began  time.Time

	// isRetry is set after the first attempt, which alone starts from remembered entries.
	isRetry  bool
	patience patience
	// failures counts the attempts that have ended in a conflict or an abort.
	failures int
	// expiries counts those in which the deadline of a created key has passed.
	expiries int
	// planTime is how long the last call of plan took.
	planTime time.Duration
	// sequence orders the transactions in the queues of this node. It is 0 until this one joins
	// one.
	sequence uint64
	// rank orders the transactions that take read locks. It is empty until this one does.
	rank paxos.Value
	// conflicts has the keys that have had a conflict. Later attempts take their permits.
	conflicts map[paxos.Key]bool
	// restored has the keys to which an aborted attempt has given a new rev.
	restored map[paxos.Key]restoration
}

// A restoration is an entry that differs from the original only in its rev. Conditions apply to the
// original, because a transaction must not fail by its own abort.
type restoration struct {
	rev      paxos.Rev
	original *paxos.Entry
}

// Run reads keys, and applies the writes of plan at one moment at which its conditions hold and
// those keys are unchanged. It calls plan again whenever they have changed. The error of plan, or
// of a step, is returned only if the entries that plan was given were current together. Only the
// error ErrIndeterminate leaves the outcome unknown.
func (n *Node) Run(ctx context.Context, b Bucket, reads []paxos.Key, plan Plan) (err error) {
	t := &transaction{node: n, bucket: b, reads: reads, plan: plan, began: time.Now()}
	for repeat := true; repeat; t.isRetry = true {
		began := time.Now()
		repeat, err = t.prepareRetry(ctx, t.attemptWithPermits(ctx), began)
	}
	if _, isFalse := errors.AsType[*ConditionError](err); isFalse {
		n.stats.Conflicts.Add(1)
	} else if err == nil {
		n.stats.Commits.Add(1)
	}
	return err
}

// prepareRetry reports whether an attempt with this outcome is repeated, and waits until it may be.
// Otherwise it returns the error of the transaction.
func (t *transaction) prepareRetry(ctx context.Context, outcome error, began time.Time) (repeat bool, err error) {
	switch outcome {
	case errOutdated:
		return true, nil
	case errConflict:
		t.failures++
	case errPaused:
		err = t.node.awaitResume(ctx, t.bucket)
	case errAborted:
		took := time.Since(began)
		t.failures++
		if took >= t.patience.duration() {
			t.patience = min(max(t.patience, basePatience)+1, maxPatience)
		}
		// The request that has aborted the attempt needs about as long for its own write.
		sleep.For(ctx, min(time.Millisecond+took, basePatience.duration()))
	default:
		return false, outcome
	}
	t.node.stats.Aborts.Add(1)
	t.patience = max(t.patience, basePatience)
	if err == nil {
		err = context.Cause(ctx)
	}
	return err == nil, err
}

// maxPermits bounds the permits of an attempt, because each takes a round trip of its own.
const maxPermits = 4

// attemptWithPermits runs an attempt while the transaction has the permits of its first contended
// keys, which saves conflicts. It takes them in key order, so that there is no deadlock.
func (t *transaction) attemptWithPermits(ctx context.Context) error {
	contended := slices.Sorted(maps.Keys(t.conflicts))
	for _, key := range contended[:min(len(contended), maxPermits)] {
		end, err := t.bucket.AwaitPermit(ctx, key)
		if err != nil {
			return err
		}
		defer end()
	}
	a := &attempt{transaction: t, isPessimistic: t.needsReadLocks()}
	defer func() {
		if !a.isFinishing { // it has ended before its commit, or the plan has panicked
			_ = a.finish(ctx, errAborted, record{})
		}
		t.node.queues.leave(a.place)
	}()
	err := a.run(ctx)
	if a.usedKnown && errors.Is(err, status.ErrFull) { // it may not grow the current entries
		return errOutdated
	}
	if err == errAborted {
		return a.checkExpiry(ctx)
	}
	return err
}

// maxExpiries is how many attempts may outlast the TTL of a key that they create.
const maxExpiries = 3

// checkExpiry returns the error of an aborted attempt. An intent is erased at the deadline of its
// key, so a transaction whose TTL is shorter than its round trips would be repeated forever.
func (a *attempt) checkExpiry(ctx context.Context) error {
	deadline := int64(paxos.Forever)
	for _, k := range a.keys {
		if k.hasConflict {
			deadline = min(deadline, paxos.Deadline(k.ties))
		}
	}
	if deadline == paxos.Forever {
		return errAborted
	}
	now, err := a.bucket.Now(ctx)
	if err == nil && now.UnixMilli() >= deadline {
		a.expiries++
	}
	if a.expiries < maxExpiries {
		return errAborted
	}
	return fmt.Errorf("%w: a key that the transaction creates expires before the commit; give it a longer TTL", status.ErrInvalidValue)
}

// run prepares the attempt, queues for the keys that it writes, and tries once to commit its steps.
func (a *attempt) run(ctx context.Context) error {
	err := a.prepare(ctx)
	if err == nil && a.refusal == nil && !a.isPessimistic { // a waiter must have no read locks
		err = a.enqueue(ctx)
	}
	refusal := a.refusal
	switch {
	case err != nil:
		return err
	case a.isPessimistic && len(a.steps) == 0:
		return refusal // the read locks have shown that the entries were current together
	case refusal == nil && a.isPessimistic:
		return a.commitPessimistically(ctx)
	case refusal == nil:
		return a.commit(ctx)
	case a.usedKnown:
		return errOutdated
	case len(a.reads) > 1: // the plan may have seen a part of another transaction
		a.keepOnlyInputs()
		if err := a.commit(ctx); err != nil {
			return err
		}
	}
	return refusal
}

// commitPessimistically takes read locks on the further keys that commit would lock, and commits.
// A key with only a condition needs none: a change that matters makes the condition false.
func (a *attempt) commitPessimistically(ctx context.Context) error {
	further := filter(a.keys, func(k *keyState) bool { return !k.isInput && k.needsLock() })
	if err := a.readLockAll(ctx, further); err != nil {
		return err
	}
	if a.check() != nil { // the next attempt finds the reason
		return errConflict
	}
	return a.commit(ctx)
}

// noteConflict records a conflict on a key.
func (t *transaction) noteConflict(key paxos.Key) {
	if t.conflicts == nil {
		t.conflicts = make(map[paxos.Key]bool)
	}
	t.conflicts[key] = true
}

// noteRestored records that an aborted attempt has replaced the entry found with one of another
// rev.
func (t *transaction) noteRestored(key paxos.Key, found *paxos.Entry, rev paxos.Rev) {
	if t.restored == nil {
		t.restored = make(map[paxos.Key]restoration)
	}
	t.restored[key] = restoration{rev, t.original(key, found)}
}

// original returns the entry that cur restores, or else cur.
func (t *transaction) original(key paxos.Key, cur *paxos.Entry) *paxos.Entry {
	if r, ok := t.restored[key]; ok && cur != nil && cur.Rev == r.rev {
		return r.original
	}
	return cur
}
