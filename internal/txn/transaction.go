package txn

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/sleep"
)

// A Plan returns the steps of a transaction for the entries that it has read; nil stands for no entry.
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

	// isRetry is set after the first attempt, which alone starts from remembered entries.
	isRetry  bool
	patience patience
	// conflicts counts the conflicts on each key. Later attempts take the turns of these keys.
	conflicts map[paxos.Key]int
	// restored has the keys to which an aborted attempt has given a new rev.
	restored map[paxos.Key]restoration
}

// A restoration is an entry that differs from the original only in its rev. Conditions apply to the original, because a
// transaction must not fail by its own abort.
type restoration struct {
	rev      paxos.Rev
	original *paxos.Entry
}

// Run reads keys, and applies the writes of plan at one moment at which its conditions hold and those keys are unchanged. It
// calls plan again whenever they have changed. The error of plan, or of a step, is returned only if the entries that plan
// was given were current together. Only the error ErrIndeterminate leaves the outcome unknown.
func (n *Node) Run(ctx context.Context, b Bucket, reads []paxos.Key, plan Plan) (err error) {
	t := &transaction{node: n, bucket: b, reads: reads, plan: plan}
	for repeat := true; repeat; t.isRetry = true {
		began := time.Now()
		repeat, err = t.prepareRetry(ctx, t.attemptInTurn(ctx), began)
	}
	if _, isFalse := errors.AsType[*ConditionError](err); isFalse {
		n.stats.Conflicts.Add(1)
	} else if err == nil {
		n.stats.Commits.Add(1)
	}
	return err
}

// prepareRetry reports whether an attempt with this outcome is repeated, and waits until it may be. Otherwise it returns the
// error of the transaction.
func (t *transaction) prepareRetry(ctx context.Context, outcome error, began time.Time) (repeat bool, err error) {
	switch outcome {
	case errOutdated:
		return true, nil
	case errConflict:
	case errPaused:
		err = t.node.awaitResume(ctx, t.bucket)
	case errAborted:
		took := time.Since(began)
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

// attemptInTurn runs an attempt while the transaction has the turns of its contended keys. It takes them in key order, so
// that there is no deadlock.
func (t *transaction) attemptInTurn(ctx context.Context) error {
	for _, key := range slices.Sorted(maps.Keys(t.conflicts)) {
		end, err := t.bucket.AwaitTurn(ctx, key)
		if err != nil {
			return err
		}
		defer end()
		if t.conflicts[key] > 1 && slices.Contains(t.reads, key) {
			if err := t.interruptWriters(ctx, key); err != nil {
				return definite(err)
			}
		}
	}
	return t.attempt(ctx)
}

// maxInterruptSwaps bounds the swaps of interruptWriters.
const maxInterruptSwaps = 8

// interruptWriters gives a key a new rev, because it has changed even during the transaction's turn. A loop of updates waits
// for turns only after a conflict of its own, and a transaction that loses every race causes none.
func (t *transaction) interruptWriters(ctx context.Context, key paxos.Key) error {
	result, err := t.node.run(ctx, t.bucket, paxos.Request{Kind: paxos.Get, Key: key})
	for range maxInterruptSwaps {
		if err != nil || result.Mine || result.Kind != paxos.Found {
			break
		}
		result, err = t.node.run(ctx, t.bucket, paxos.Request{Kind: paxos.Swap, Key: key, Rev: result.Entry.Rev, Value: result.Entry.Value})
	}
	return err
}

// attempt reads the keys, runs the plan, and tries once to commit its steps.
func (t *transaction) attempt(ctx context.Context) error {
	a := &attempt{transaction: t}
	entries, err := a.readInputs(ctx)
	if err != nil {
		return err
	}
	steps, refusal := t.plan(entries)
	if refusal == nil {
		a.add(steps)
		if err := a.read(ctx); err != nil {
			return err
		}
		refusal = a.check()
	}
	switch {
	case refusal == nil:
		return a.commit(ctx)
	case a.usedKnown:
		return errOutdated
	case len(t.reads) > 1: // the plan may have seen a part of another transaction
		a.keepOnlyInputs()
		if err := a.commit(ctx); err != nil {
			return err
		}
	}
	return refusal
}

// noteConflict records a conflict on a key.
func (t *transaction) noteConflict(key paxos.Key) {
	if t.conflicts == nil {
		t.conflicts = make(map[paxos.Key]int)
	}
	t.conflicts[key]++
}

// noteRestored records that an aborted attempt has replaced the entry found with one of another rev.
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
