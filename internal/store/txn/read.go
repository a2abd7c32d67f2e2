package txn

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// attempt is one try of a transaction. This file has its first stage, which changes no value, and
// commit.go the others.
type attempt struct {
	*transaction
	// isPessimistic is set if the attempt takes read locks.
	isPessimistic bool
	// keys has each key once. stepKeys has the key of each step.
	keys, stepKeys []*keyState
	steps          []Step
	// refusal is the error of the plan or of a step, for the entries that were found.
	refusal error
	// place is nil until the attempt has joined the queues of its written keys.
	place *place
	// usedKnown reports that an entry was taken from memory instead of being read.
	usedKnown bool
	// replacedBytes is the size of the long values that were read for the written keys.
	replacedBytes atomic.Int64
	record        record
	// isFinishing is set once finish has taken over the intents.
	isFinishing bool
}

// keyState is what an attempt knows about one key. Concurrent stages access only their own.
type keyState struct {
	key paxos.Key
	// isInput marks a key that the plan has read, and that must therefore stay unchanged.
	isInput bool
	// write is the step that writes the key, or nil. ties are its resolved ties.
	write *Step
	ties  []paxos.Tie
	// found is the key's entry, or nil, once isRead is set. It may be a stub: see retained.
	found  *paxos.Entry
	isRead bool
	// intent is the attempt's own intent, and restored the entry that has replaced it after an
	// abort.
	intent   *placedIntent
	restored *paxos.Entry
	// latest is the last entry that readLockAll has seen, which may be an intent.
	latest *paxos.Entry
	// pending is the operation of the running stage of the commit.
	pending Pending
	// mayHaveIntent is set if the outcome of a lock is unknown.
	mayHaveIntent bool
	hasConflict   bool
}

// needsLock reports whether the key gets an intent. An absent key does, because two reads cannot
// show that it had no entry in between.
func (k *keyState) needsLock() bool { return k.write != nil || k.found == nil }

// expected returns the entry that the key has unless another request has changed it.
func (k *keyState) expected() *paxos.Entry {
	if k.intent != nil {
		return k.intent.entry
	}
	return k.found
}

// keyState returns the state of a key, and adds it if necessary.
func (a *attempt) keyState(key paxos.Key) *keyState {
	if i := slices.IndexFunc(a.keys, func(k *keyState) bool { return k.key == key }); i >= 0 {
		return a.keys[i]
	}
	k := &keyState{key: key}
	a.keys = append(a.keys, k)
	return k
}

// prepare reads the keys, calls the plan, and checks its steps.
func (a *attempt) prepare(ctx context.Context) error {
	entries, err := a.readInputs(ctx)
	if err != nil {
		return err
	}
	planned := time.Now()
	steps, refusal := a.plan(entries)
	a.planTime, a.refusal = time.Since(planned), refusal
	if refusal != nil {
		return nil
	}
	a.add(steps)
	if err := a.read(ctx); err != nil {
		return err
	}
	a.refusal = a.check()
	return nil
}

// readInputs returns the entries for the plan.
func (a *attempt) readInputs(ctx context.Context) ([]*paxos.Entry, error) {
	for _, key := range a.reads {
		a.keyState(key).isInput = true
	}
	if err := a.read(ctx); err != nil {
		return nil, err
	}
	if a.isPessimistic {
		if err := a.readLockAll(ctx, a.keys); err != nil {
			return nil, err
		}
	}
	entries := make([]*paxos.Entry, len(a.reads))
	for i, key := range a.reads {
		entries[i] = a.keyState(key).found
	}
	return entries, nil
}

func (a *attempt) add(steps []Step) {
	a.steps, a.stepKeys = steps, make([]*keyState, len(steps))
	for i := range steps {
		k := a.keyState(steps[i].Key)
		a.stepKeys[i] = k
		if steps[i].Kind.Writes() {
			k.write = &steps[i]
		}
	}
}

// keepOnlyInputs removes the steps, so that a commit only confirms the entries that the plan has
// read.
func (a *attempt) keepOnlyInputs() {
	a.steps, a.stepKeys = nil, nil
	a.keys = slices.DeleteFunc(a.keys, func(k *keyState) bool { return !k.isInput })
	for _, k := range a.keys {
		k.write, k.ties = nil, nil
	}
}

// read reads the keys that have not been read, and resolves the ties of the steps. That must
// precede the locks, because it reads keys too. A remembered entry is as good as a read: it was
// chosen earlier, and the later stages confirm it.
func (a *attempt) read(ctx context.Context) error {
	if !a.isRetry && a.place == nil {
		if err := a.awaitWriters(ctx); err != nil {
			return err
		}
	}
	var unfinished []*keyState
	for _, k := range a.keys {
		if !k.isRead && !a.isRetry {
			k.found = a.bucket.Known(k.key)
			k.isRead = k.found != nil
			a.usedKnown = a.usedKnown || k.isRead
		}
		if !k.isRead || k.write != nil && len(k.write.Ties) > 0 {
			unfinished = append(unfinished, k)
		}
	}
	return inParallel(unfinished, func(k *keyState) (err error) {
		if k.write != nil && len(k.write.Ties) > 0 {
			k.ties, err = a.bucket.ResolveTies(ctx, k.write.Ties)
		}
		if err == nil && !k.isRead {
			k.found, err = liveEntry(a.node.run(ctx, a.bucket, paxos.Request{Kind: paxos.Get, Key: k.key}))
			k.found, k.isRead = a.retained(k, k.found), true
		}
		return err
	})
}

// retained returns what the attempt keeps of an entry that it has read. That is a stub if only
// conditions concern the key, or if the replaced values already make the transaction too large. A
// small request could otherwise hold MaxSteps of the longest values.
func (a *attempt) retained(k *keyState, e *paxos.Entry) *paxos.Entry {
	if k.isInput || !paxos.NeedsStub(k.key, e, paxos.MaxInlineBytes) {
		return e
	}
	if k.write != nil && a.replacedBytes.Add(int64(len(e.Value))) <= int64(a.bucket.MaxBytes()) {
		return e
	}
	return e.Stub()
}

// check returns the error of the first step that does not allow the entry that was found, or
// ErrTooLarge.
func (a *attempt) check() error {
	for i, k := range a.stepKeys {
		if err := a.checkStep(i, k.found); err != nil {
			return err
		}
	}
	var size Size
	for _, k := range a.keys {
		if k.write == nil {
			size.Counted += len(k.key)
		} else {
			size = size.Plus(k.write.SizeOf(len(k.key) + len(k.write.Value) + k.found.ValueBytes()))
		}
	}
	return size.check(a.bucket.MaxBytes())
}

func (a *attempt) checkStep(i int, cur *paxos.Entry) error {
	s := &a.steps[i]
	err := s.check(i, cur)
	if original := a.original(s.Key, cur); err != nil && original != cur {
		return s.check(i, original)
	}
	return err
}

// allows reports whether the transaction can still commit if the key has cur instead of the entry
// that was found.
func (a *attempt) allows(k *keyState, cur *paxos.Entry) bool {
	if k.isInput && revOf(cur) != revOf(k.found) {
		return false
	}
	for i, of := range a.stepKeys {
		if of == k && a.checkStep(i, cur) != nil {
			return false
		}
	}
	return true
}

func revOf(e *paxos.Entry) paxos.Rev {
	if e == nil {
		return paxos.Rev{}
	}
	return e.Rev
}

func valueOf(e *paxos.Entry) paxos.Value {
	if e == nil {
		return ""
	}
	return e.Value
}
