package paxoskv

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/term"
)

// Txn is a transaction on keys of one bucket: conditions and writes that [Txn.Commit] applies
// atomically. Conditions refer to the state before the writes, whatever the order of the calls. It
// has at most 128 steps and 2 MiB, which include the values that it replaces, and writes each key
// at most once. A Txn is not safe for concurrent use.
//
// The zero Txn is empty and belongs to no store, like that of [Servers.Txn]. Only [Servers.Commit]
// can commit it.
type Txn struct {
	view  view
	steps []bucket.Step
	// keys has the key of each step as the caller gave it.
	keys []any
	// forms has the steps whose keys or ties have two forms.
	forms  []stepForms
	commit func(context.Context, Txn) error
}

// Txn returns an empty transaction. This one writes a key only while the caller still leads:
//
//	err := kv.Txn().IfHeld("leader", token).Set("state", v).Commit(ctx)
func (s *Store) Txn() *Txn {
	return &Txn{view: s.view, commit: func(ctx context.Context, t Txn) error {
		b, err := s.admit(ctx)
		if err != nil {
			return err
		}
		defer leave(b)
		err = commitUntilLocated(func() error {
			steps, err := s.locator(ctx, b, driver.Retry).locateSteps(t.steps, t.forms, nil)
			if err != nil {
				return err
			}
			return t.withKey(bucket.Commit(ctx, b, steps, driver.Retry))
		})
		return explain(b.Store(), err)
	}}
}

func (t *Txn) add(key any, step bucket.Step, opts ...PutOption) *Txn {
	if forms, ties := t.view.formsOf(key), t.view.tieForms(opts); forms != nil || ties != nil {
		t.forms = append(t.forms, stepForms{len(t.steps), forms, ties})
	}
	step.Key = t.view.toTerm(key)
	t.steps, t.keys = append(t.steps, step), append(t.keys, key)
	return t
}

// IfHeld requires that the holder with this fencing token still has the key: [Lock.Token], or the
// Token of [Entry.Since]. Otherwise the error is ErrErased.
func (t *Txn) IfHeld(key any, token uint64) *Txn {
	return t.add(key, bucket.Step{Kind: txn.IfHeld, Token: token})
}

// IfUnchanged requires that e.Key still has e.Rev. Otherwise the error is ErrChanged, or
// ErrNotFound if the key has no value. A zero Rev requires that it has none.
func (t *Txn) IfUnchanged(e Entry) *Txn {
	return t.add(e.Key, bucket.Step{Kind: txn.IfRev, Rev: e.Rev.internal()})
}

// IfAbsent requires that the key has no value. Otherwise the error is ErrChanged.
func (t *Txn) IfAbsent(key any) *Txn { return t.IfUnchanged(Entry{Key: key}) }

// Set replaces the value of a key. The entry keeps its ties and its tenure, also if it has a
// holder. A new key is [Mutable].
func (t *Txn) Set(key, value any) *Txn {
	return t.add(key, bucket.Step{Kind: txn.Set, Query: t.view.write(key, value, nil)})
}

// Create is IfAbsent and Set. The new key has the ties that the options name, or else is [Mutable].
// It can be tied only to a key that exists before the transaction.
func (t *Txn) Create(key, value any, opts ...PutOption) *Txn {
	return t.add(key, bucket.Step{Kind: txn.Create, Query: t.view.write(key, value, opts)}, opts...)
}

// Delete erases a key if it has a value, even if another client holds it.
func (t *Txn) Delete(key any) *Txn { return t.add(key, bucket.Step{Kind: txn.Delete}) }

// Commit applies all writes at one moment at which all conditions hold, or none of them.
// Transactions and the calls on single keys are strictly serializable. A transaction with only
// conditions checks that they hold together.
//
// A false condition is a [*ConditionError]. The error is ErrRefused if a written key is permanent,
// or while the cluster has a node whose version has no transactions, and ErrInvalidValue if a key
// is written twice. Other errors are those of [Store.Put]. After any error but ErrIndeterminate no
// value has changed, but the written keys may have new revs.
//
// A repetition after [ErrIndeterminate] may commit the transaction twice.
func (t *Txn) Commit(ctx context.Context) error {
	if t.commit == nil {
		return fmt.Errorf("%w: only a transaction from the method Txn can be committed; Transact commits its own", ErrInvalidValue)
	}
	return t.commit(ctx, *t)
}

// ConditionError is the first false condition of a transaction. It wraps ErrErased, ErrChanged or
// ErrNotFound.
type ConditionError struct {
	// Key is the key of the condition, as it was passed to the transaction.
	Key any
	Err error
}

func (e *ConditionError) Error() string {
	return fmt.Sprintf("the condition on the key %s is false, so no value was changed: %v", term.FormatStrict(e.Key), e.Err)
}

// Unwrap returns Err.
func (e *ConditionError) Unwrap() error { return e.Err }

// withKey converts the error of a false condition, and returns any other unchanged.
func (t *Txn) withKey(err error) error {
	if e, ok := errors.AsType[*txn.ConditionError](err); ok {
		return conditionError(t.keys, e.Step, e.Err)
	}
	return err
}

// conditionError returns the error for a false step. keys are those of the caller's steps, and
// locateSteps has added any others.
func conditionError(keys []any, step int, cause error) error {
	if step >= len(keys) {
		return errListFormErased
	}
	return &ConditionError{Key: keys[step], Err: cause}
}

// Transact reads keys, calls change with their entries in the same order, and commits the steps
// that change adds to tx, provided that all those keys are unchanged. After a conflict it starts
// again. A key without a value has an Entry with a zero Rev and a nil Value.
//
// change may be called several times, and with entries that are outdated or do not belong together.
// So it must have no side effects, and must not update the same keys or commit tx. If it adds no
// step or returns an error, Transact returns once the entries of that call are known to have been
// current together.
//
// After two conflicts, Transact locks the keys against writes while change runs, which gives them
// new revs. The errors are those of change and of [Txn.Commit]; a [*ConditionError] concerns a
// condition that change has added.
func (s *Store) Transact(ctx context.Context, keys []any, change func(tx *Txn, entries []Entry) error) error {
	b, err := s.admit(ctx)
	if err != nil {
		return err
	}
	defer leave(b)
	return commitUntilLocated(func() error { return s.transact(ctx, b, keys, change) })
}

func (s *Store) transact(ctx context.Context, b *bucket.Bucket, keys []any, change func(*Txn, []Entry) error) error {
	get := s.locator(ctx, b, driver.Retry)
	terms, read, lists, err := s.locateReads(get, keys)
	if err != nil {
		return explain(b.Store(), err)
	}
	tx := new(Txn)
	var rejected error // the last error of change
	err = bucket.Transact(ctx, b, terms, func(found []*paxos.Entry) ([]bucket.Step, error) {
		if slices.ContainsFunc(lists, func(i int) bool { return found[i] == nil }) {
			return nil, errListFormErased
		}
		entries, err := s.entriesOf(keys, found)
		if err != nil {
			return nil, err
		}
		tx = &Txn{view: s.view}
		rejected = change(tx, entries)
		if rejected != nil {
			return nil, rejected
		}
		return get.locateSteps(tx.steps, tx.forms, read)
	})
	if rejected != nil && errors.Is(err, rejected) {
		return err
	}
	return tx.withKey(explain(b.Store(), err))
}

// entriesOf converts the entries of keys. A nil one stands for no value.
func (v *view) entriesOf(keys []any, found []*paxos.Entry) (entries []Entry, err error) {
	entries = make([]Entry, len(keys))
	for i, e := range found {
		entries[i].Key = keys[i]
		if e == nil {
			continue
		}
		entries[i], err = v.entryOf(keys[i], bucket.Answer{Entry: *e}, nil)
		if err != nil {
			return nil, err
		}
	}
	return entries, nil
}
