// Package fenced stores the records of entities, and the hints by which hosts find them.
//
// A record is a mutable key, which package entitykey defines. Every change is conditional on its
// rev, so the claim of an instance fences all earlier ones. docs/internals/entities.md has the
// safety argument.
package fenced

import (
	"bytes"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/tracing"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// Record is one instance's access to the record of its entity.
type Record struct {
	records *Records
	id      string
	// fenced is the reason why no further save may start.
	fenced atomic.Pointer[error]

	// savedMeta is a copy of saved.Meta that can be read during a store operation.
	savedMeta atomic.Pointer[entitykey.Meta]
	// current is the latest evidence that no successor has claimed the record, or nil.
	current atomic.Pointer[evidence]

	// mu is held during store operations, and protects the following fields.
	mu sync.Mutex
	// rev is zero until the claim.
	rev   paxos.Rev
	saved entitykey.Content
	// alarmHint and rememberedHint are the revs of the hints, if this instance has written them.
	alarmHint, rememberedHint paxos.Rev
	// previousOwner is the owner that the claim has replaced.
	previousOwner entitykey.Owner
	// span is the argument of the Commit in progress, or nil.
	span *tracing.RequestSpan
}

// Meta returns the alarm and the version of the last claim or save.
func (r *Record) Meta() entitykey.Meta {
	if m := r.savedMeta.Load(); m != nil {
		return *m
	}
	return entitykey.Meta{}
}

// IsOlder reports whether a host with a lower version has saved the state.
func (r *Record) IsOlder() bool { return r.Meta().Version < r.records.mandate.Version }

// setSaved follows an operation that has begun at a moment, and has written or read the content.
func (r *Record) setSaved(rev paxos.Rev, c entitykey.Content, begunAt Moment) {
	r.rev, r.saved = rev, c
	r.current.Store(&evidence{rev, begunAt})
	if c.Meta != r.Meta() {
		r.savedMeta.Store(new(c.Meta))
	}
}

// Fence makes all later saves fail. The first cause is kept.
func (r *Record) Fence(cause error) { r.fenced.CompareAndSwap(nil, &cause) }

// Failure returns the cause of Fence, or nil.
func (r *Record) Failure() error {
	if cause := r.fenced.Load(); cause != nil {
		return *cause
	}
	return nil
}

// Claim makes the mandate the owner, and loads the state. known is a recent entry of the record, or
// nil.
func (r *Record) Claim(known *paxos.Entry) error {
	return r.records.throttled(func() (err error) {
		if known == nil {
			known = r.releasedReplica()
		}
		for {
			known, err = r.tryClaim(known)
			if !isConflict(err) {
				return err
			}
		}
	})
}

// ClaimLost is Claim for the delete of an entity whose record is lost. It deletes that entry first,
// which fences its unknown owner. A host deletes its hints when they are due.
func (r *Record) ClaimLost(lost *paxos.Entry) error {
	if _, _, err := r.swap(lost.Rev, nil); err != nil && !isConflict(err) {
		return err
	}
	return r.Claim(nil)
}

// Token returns the fencing token of the claim. It must be called before the first save.
func (r *Record) Token() uint64 { return r.rev.Counter }

// releasedReplica returns this node's replica of the record if it has no owner, which saves the
// claim a put. The swap fails if the replica is outdated. One with an owner or a higher version is
// ignored, because no swap would check it.
func (r *Record) releasedReplica() *paxos.Entry {
	e := r.records.store.replica(r.records.ctx, r.records.key(r.id))
	if e == nil {
		return nil
	}
	value, err := entitykey.ParseRecord(term.Raw(e.Value))
	if err != nil || value.Owner != (entitykey.Owner{}) || value.Version > r.records.mandate.Version {
		return nil
	}
	return e
}

// tryClaim returns the current entry with ErrChanged.
func (r *Record) tryClaim(known *paxos.Entry) (current *paxos.Entry, err error) {
	var a bucket.Answer
	begunAt := Now()
	if known == nil {
		a, err = r.records.put(r.records.key(r.id), entitykey.Content{}.Value(r.records.mandate.Owner.Term()))
		if IsFull(err) {
			return nil, ErrNoRoomForRecord
		} else if err != nil {
			return nil, err
		}
		known = &a.Entry
	}
	previous, err := entitykey.ParseRecord(term.Raw(known.Value))
	if err == nil {
		err = r.records.mayReplace(previous.Owner)
	}
	if err == nil && previous.Version > r.records.mandate.Version {
		err = VersionError{Stored: previous.Version, own: r.records.mandate.Version}
	}
	if err == nil && !a.Created {
		a, _, err = r.swap(known.Rev, previous.Value(r.records.mandate.Owner.Term()))
	}
	switch {
	case err == nil:
		r.setSaved(a.Rev, previous.Content, begunAt)
		r.previousOwner = previous.Owner
		if r.records.mandate.Remember && !previous.IsWanted() { // a wanted entity has its hint
			err = r.remember()
		}
	case errors.Is(err, status.ErrChanged):
		current = &a.Entry
	}
	return current, err
}

func (r *Record) swap(rev paxos.Rev, value etf.Term) (a bucket.Answer, uncertain bool, err error) {
	return r.records.retry(func() (bucket.Answer, error) {
		return r.records.store.swap(r.span.Context(r.records.ctx), r.records.key(r.id), rev, value)
	})
}

// ready returns nil if the record may be used, and claims that of a singleton. It is called with mu
// held.
func (r *Record) ready() error {
	err := r.Failure()
	if err == nil && r.rev.IsZero() {
		err = r.Claim(nil)
	}
	return err
}

// Load returns the saved state, or nil.
func (r *Record) Load() (term.Raw, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.ready(); err != nil {
		return nil, err
	}
	return r.saved.State, nil
}

// Precedes reports whether a rev of the record is later than all changes of this instance.
func (r *Record) Precedes(rev paxos.Rev) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.rev.Counter < rev.Counter
}

// AlarmChange returns the alarm that replaces the saved one. One without a token gets a new hint.
type AlarmChange func(saved entitykey.Alarm) entitykey.Alarm

// KeepAlarm is the AlarmChange that changes nothing.
func KeepAlarm(saved entitykey.Alarm) entitykey.Alarm { return saved }

// CancelAlarm is the AlarmChange that removes the alarm.
func CancelAlarm(entitykey.Alarm) entitykey.Alarm { return entitykey.Alarm{} }

// change calls write with mu held, if the record may be used.
func (r *Record) change(span *tracing.RequestSpan, write func() error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.span = span
	defer func() { r.span = nil }()
	if err := r.ready(); err != nil {
		return err
	}
	return write()
}

// contentOf returns the content after a save. It is called with mu held.
func (r *Record) contentOf(state term.Raw, change AlarmChange) entitykey.Content {
	next := entitykey.Content{State: state}
	if state != nil {
		next.Meta = entitykey.Meta{Alarm: change(r.saved.Alarm), Version: r.records.mandate.Version}
	}
	return next
}

// ReplaceAlarm changes only the alarm, unless a save has replaced it. It also works after Fence.
// The new hint has the failure, which may be zero, unless its size would prevent the change.
func (r *Record) ReplaceAlarm(old, replacement entitykey.Alarm, failure entitykey.Failure) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.saved.Alarm != old {
		return nil
	}
	next := r.saved
	next.Alarm = replacement
	err := r.write(next, failure)
	if failure.Failures > 0 && (IsFull(err) || errors.Is(err, status.ErrTooLarge)) {
		err = r.write(next, entitykey.Failure{})
	}
	return err
}

// MoveHint moves the hint of a postponed alarm to the alarm's time.
func (r *Record) MoveHint() error {
	a := r.Meta().Alarm
	if a.Wake >= a.At {
		return nil
	}
	return r.ReplaceAlarm(a, entitykey.Alarm{At: a.At, Wake: a.At}, entitykey.Failure{})
}

// write puts the hint of a new alarm, swaps the record, and discards the hint of the old alarm. It
// is called with mu held.
func (r *Record) write(next entitykey.Content, failure entitykey.Failure) error {
	var hint bucket.Answer
	if next.Alarm.IsSet() && next.Alarm.Token == 0 {
		next.Alarm.Token = r.rev.Counter // no later save puts the same hint
		var err error
		hint, err = r.records.putHint(next.Alarm.Hint(r.id), failure)
		if err != nil {
			return err
		}
	}
	old := r.saved.Alarm
	if err := r.swapContent(next); err != nil {
		if IsFull(err) && hint.Created {
			r.records.withdrawHint(next.Alarm.Hint(r.id), hint.Rev)
		}
		return err
	}
	r.replaceAlarmHint(old, hint.Rev)
	return nil
}

// replaceAlarmHint follows a write. rev is that of a new hint, or zero if it is unknown.
func (r *Record) replaceAlarmHint(old entitykey.Alarm, rev paxos.Rev) {
	if old.Hint(r.id) != r.saved.Alarm.Hint(r.id) {
		r.discardAlarmHint(old)
		r.alarmHint = rev
	}
}

func (r *Record) discardAlarmHint(old entitykey.Alarm) {
	if old.IsSet() {
		r.records.discardHint(old.Hint(r.id), r.alarmHint)
	}
}

// swapContent repeats an indeterminate swap with the same rev. If the record then has this owner
// and this content, the first swap has taken effect.
func (r *Record) swapContent(next entitykey.Content) error {
	begunAt := Now()
	a, uncertain, err := r.swap(r.rev, next.Value(r.records.mandate.Owner.Term()))
	if uncertain && errors.Is(err, status.ErrChanged) {
		if r.isOwn(a.Value, next) {
			err = nil
		}
	}
	switch {
	case err == nil:
		r.setSaved(a.Rev, next, begunAt)
	case uncertain, !isRejection(err):
		err = status.Indeterminate(err)
	}
	return err
}

// isOwn reports whether a value of the record has this owner and a content.
func (r *Record) isOwn(value paxos.Value, c entitykey.Content) bool {
	current, err := entitykey.ParseRecord(term.Raw(value))
	return err == nil && current.Owner == r.records.mandate.Owner && current.Meta == c.Meta && bytes.Equal(current.State, c.State)
}
