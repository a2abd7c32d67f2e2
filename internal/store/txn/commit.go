package txn

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// commit runs the stages lock, validate, decide and finish. If the attempt commits, it takes effect
// between lock and validate.
func (a *attempt) commit(ctx context.Context) (err error) {
	locked := filter(a.keys, (*keyState).needsLock)
	written := filter(a.keys, func(k *keyState) bool { return k.write != nil })
	if len(written) > 1 {
		if a.bucket.Known(a.bucket.PauseKey()) != nil && !a.isRetry {
			return errPaused // without giving the keys new revs first
		}
		a.record, err = a.node.newRecord(ctx, a.bucket)
		if err != nil {
			return definite(err)
		}
	}
	err = a.lockAll(ctx, locked, classOf(written))
	if err == nil {
		err = a.validateAll(ctx)
	}
	next := a.record
	if err = definite(err); err == nil && len(written) > 0 {
		next, err = a.decide(ctx, locked, written[0])
	}
	return a.finish(ctx, err, next)
}

// interrupted returns the error of an attempt with this outcome whose context is done before it has
// finished.
func (a *attempt) interrupted(ctx context.Context, outcome error) error {
	if outcome == errConflict || outcome == errAborted || outcome == errPaused {
		return context.Cause(ctx)
	}
	return outcome
}

// lockAll places the intents, which replace the read locks of the written keys. It waits for no
// other transaction, so there is no deadlock.
func (a *attempt) lockAll(ctx context.Context, locked []*keyState, class paxos.Class) error {
	open := filter(locked, func(k *keyState) bool { return k.write != nil || k.intent == nil })
	for _, k := range open {
		in := intent{record: a.record, patience: a.patience, before: valueOf(k.found)}
		if k.write != nil {
			in.after = k.write.Value
		}
		placement := in.placement(k.key, k.expected(), k.ties)
		placement.Class = class
		k.pending = a.bucket.Begin(ctx, placement)
	}
	return finishEach(open, func(k *keyState) error { return k.recordLock(k.pending.Wait(ctx)) })
}

// recordLock records the result of a placement, and returns nil if the key is locked.
func (k *keyState) recordLock(result paxos.Result, err error) error {
	switch {
	case errors.Is(err, status.ErrFull):
		return err
	case err != nil:
		k.mayHaveIntent = true
		return err
	case result.Mine:
		k.intent, err = intentOf(k.key, result.Entry)
		return err
	}
	k.hasConflict, k.mayHaveIntent = true, result.Kind == paxos.Indeterminate
	if k.intent != nil { // its read lock was removed
		return errAborted
	}
	return errConflict
}

// validateAll reads all keys again, after all intents are in place. That includes the locked ones,
// because an erasure or a release does not wait for an intent. A transaction with a record also
// reads the key of the pause.
func (a *attempt) validateAll(ctx context.Context) error {
	for _, k := range a.keys {
		k.pending = a.bucket.Begin(ctx, paxos.Request{Kind: paxos.Get, Key: k.key})
	}
	var paused error
	if !a.record.isZero() {
		paused = checkNotPaused(ctx, a.bucket)
	}
	invalid := finishEach(a.keys, func(k *keyState) error {
		return a.validate(ctx, k)
	})
	return cmp.Or(invalid, paused)
}

func (a *attempt) validate(ctx context.Context, k *keyState) error {
	cur, err := liveEntry(k.pending.Wait(ctx))
	switch {
	case err != nil:
		return err
	case k.intent != nil && revOf(cur) != k.intent.entry.Rev:
		k.hasConflict = true
		return errAborted
	case k.intent != nil:
		return nil
	// Another transaction's intent has a new rev, but continues the tenure unless it deletes the
	// key.
	case !a.allows(k, behindReadLock(k.key, cur)), mayDelete(cur):
		k.hasConflict = true
		return errConflict
	}
	return nil
}

// mayDelete reports whether cur is an intent whose commit may delete the key.
func mayDelete(cur *paxos.Entry) bool {
	if !cur.IsIntent() {
		return false
	}
	in, err := decodeIntent(cur.Value)
	return err != nil || in.after == ""
}

// decide commits the attempt: it swaps the record, or resolves the intent of the only written key.
// It returns the record for the owner's next transaction.
func (a *attempt) decide(ctx context.Context, locked []*keyState, written *keyState) (next record, err error) {
	var r paxos.Request
	if a.record.isZero() {
		r = written.intent.resolution(true)
	} else {
		keys := make([]paxos.Key, len(locked))
		for i, k := range locked {
			keys[i] = k.key
		}
		r = a.record.commit(keys)
	}
	switch result, err := a.bucket.Run(ctx, r); {
	case err != nil:
		return record{}, err
	case result.Kind == paxos.Indeterminate:
		return record{}, status.ErrIndeterminate
	case !result.Mine:
		return record{}, errAborted
	case a.record.isZero():
		written.intent = nil
		return record{}, nil
	default:
		return record{a.record.key, result.Entry.Rev}, nil
	}
}

// finishTimeout bounds the work of an owner after the decision. The members' sweeps complete it.
const finishTimeout = 10 * time.Second

// finish resolves the intents of an attempt that has ended with outcome, notes what the next one
// needs to know, and returns the attempt's error.
func (a *attempt) finish(ctx context.Context, outcome error, next record) error {
	a.isFinishing = true
	if !a.unlockAll(ctx, outcome, next) {
		return a.interrupted(ctx, outcome)
	}
	for _, k := range a.keys {
		if k.hasConflict {
			a.noteConflict(k.key)
		}
		if k.restored != nil {
			a.noteRestored(k.key, k.found, k.restored.Rev)
		}
	}
	return outcome
}

// unlockAll resolves the intents, and then keeps the record next for another transaction. It
// returns false if ctx is done first, and then continues in the background.
func (a *attempt) unlockAll(ctx context.Context, outcome error, next record) (finished bool) {
	// An intent whose lock had an unknown outcome may still appear, so its record must never
	// commit.
	if outcome == errAborted || slices.ContainsFunc(a.keys, func(k *keyState) bool { return k.mayHaveIntent }) {
		next = record{}
	}
	unresolved := filter(a.keys, func(k *keyState) bool { return k.intent != nil })
	if len(unresolved) == 0 && next.isZero() {
		return true
	}
	finishing, cancel := context.WithTimeout(a.node.ctx, finishTimeout)
	if !errors.Is(outcome, status.ErrIndeterminate) {
		a.beginResolutions(finishing, unresolved, outcome == nil)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer cancel()
		if a.resolveAll(finishing, unresolved, outcome) == nil && !next.isZero() {
			a.node.records.add(next)
		}
	}()
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}

func (a *attempt) beginResolutions(ctx context.Context, unresolved []*keyState, committed bool) {
	for _, k := range unresolved {
		k.pending = a.bucket.Begin(ctx, k.intent.resolution(committed))
	}
}

// resolveAll waits for the resolutions. If the outcome is unknown, it first decides and begins
// them.
func (a *attempt) resolveAll(ctx context.Context, unresolved []*keyState, outcome error) (err error) {
	committed := outcome == nil
	if errors.Is(outcome, status.ErrIndeterminate) {
		if committed, err = a.record.decide(ctx, a.bucket); err != nil {
			return err
		}
		a.beginResolutions(ctx, unresolved, committed)
	}
	return finishEach(unresolved, func(k *keyState) error {
		result, err := k.pending.Wait(ctx)
		if err == nil && result.Kind == paxos.Indeterminate {
			result, err = runUntilKnown(ctx, a.bucket, k.intent.resolution(committed))
		}
		next, err := k.intent.successor(result, err)
		if !committed && k.found != nil {
			k.restored = next
		}
		return err
	})
}

func filter(keys []*keyState, keep func(*keyState) bool) (kept []*keyState) {
	for _, k := range keys {
		if keep(k) {
			kept = append(kept, k)
		}
	}
	return kept
}
