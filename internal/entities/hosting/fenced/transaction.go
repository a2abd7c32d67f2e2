package fenced

import (
	"errors"
	"fmt"
	"sync"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/tracing"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/term"
)

// Commit replaces the state and changes the alarm. If state is nil, it removes both, and drops the
// timers. With further writes it is a transaction, whose failure may give the record a new rev. It
// is traced as a child of span, which may be nil.
func (r *Record) Commit(state term.Raw, change AlarmChange, w Writes, span *tracing.RequestSpan) error {
	save := func() error {
		if w.IsEmpty() {
			return r.write(r.contentOf(state, change), entitykey.Failure{})
		}
		return r.transact(r.contentOf(state, change), w)
	}
	return r.change(span, func() error {
		if state != nil || r.saved.State == nil { // a record without state has no timers
			return save()
		}
		return r.dropTimersAfter(func(bool) error { return save() })
	})
}

// CommitUnchanged commits some writes with the saved state, alarm and version.
func (r *Record) CommitUnchanged(w Writes, span *tracing.RequestSpan) error {
	return r.change(span, func() error { return r.transact(r.saved, w) })
}

// transact is write as a transaction. The hint of a new alarm is one of its steps: an aborted
// attempt gives the record a new rev, so a hint that was put earlier would look obsolete.
func (r *Record) transact(next entitykey.Content, w Writes) error {
	key, old := r.records.key(r.id), r.saved.Alarm
	var steps []bucket.Step
	if next.Alarm.IsSet() && next.Alarm.Token == 0 {
		next.Alarm.Token = r.rev.Counter
		hint := bucket.Query{Key: next.Alarm.Hint(r.id).Key(r.records.mandate.Kind), Value: entitykey.HintValue}
		steps = append(steps, bucket.Step{Kind: txn.Set, Query: hint})
	}
	steps = append(steps, bucket.Step{Kind: txn.IfRev, Query: bucket.Query{Key: key}, Rev: r.rev})
	steps = append(steps, bucket.Step{Kind: txn.Set, Query: bucket.Query{Key: key, Value: next.Value(r.records.mandate.Owner.Term())}})
	if err := r.commitWithTimers(append(steps, w.steps...), w.setTimers); err != nil {
		return err
	}
	for _, f := range w.onCommit {
		f()
	}
	if len(w.endedTimers) > 0 { // it overlaps the read, and is awaited so that a clean stop leaves no key
		var unindexing sync.WaitGroup
		unindexing.Go(func() { r.records.unindex(w.endedTimers) })
		defer unindexing.Wait()
	}
	if err := r.adoptRev(next); err != nil {
		return status.Indeterminate(err)
	}
	r.replaceAlarmHint(old, paxos.Rev{})
	return nil
}

// commitWithTimers is commitSteps for a transaction that may post timers. It first puts their index
// keys, for which the transaction has too few steps, and deletes them if it definitely fails.
func (r *Record) commitWithTimers(steps []bucket.Step, timers []entitykey.Ticket) error {
	err := r.records.index(timers)
	if err == nil {
		err = r.commitSteps(steps)
	}
	if err != nil && !errors.Is(err, status.ErrIndeterminate) {
		r.records.unindex(timers)
	}
	return err
}

// commitSteps repeats an indeterminate transaction, of which the condition on the record lets at
// most one attempt commit. Only a success proves that one has: an abort also changes the rev, and
// the record may have had the same value before.
func (r *Record) commitSteps(steps []bucket.Step) error {
	_, uncertain, err := r.records.retry(func() (bucket.Answer, error) {
		return bucket.Answer{}, r.records.store.commit(r.span.Context(r.records.ctx), steps)
	})
	if err != nil && (uncertain || !isRejection(err)) {
		return status.Indeterminate(err)
	}
	return err
}

// adoptRev reads the rev that a commit has given the record. It cannot be that of a successor:
// another host writes another owner, and this host fences an instance before the next claim.
func (r *Record) adoptRev(written entitykey.Content) error {
	begunAt := Now()
	a, err := r.records.get(r.records.key(r.id))
	if err == nil && !r.isOwn(a.Value, written) {
		err = status.ErrChanged
	}
	if err != nil {
		return fmt.Errorf("cannot read the record after the commit: %w", err)
	}
	r.setSaved(a.Rev, written, begunAt)
	return nil
}
