package fenced

import (
	"errors"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// A hint makes a host examine a record, which alone decides whether the entity starts. A surplus
// hint costs a read, and a missing one loses an alarm. So a hint is deleted only by a rev that was
// known before the record proved it obsolete. docs/internals/entities.md has the safety argument.

// putHint creates a hint, unless it exists.
func (rs *Records) putHint(hint entitykey.Hint, failure entitykey.Failure) (bucket.Answer, error) {
	return rs.put(hint.Key(rs.mandate.Kind), failure.HintValue())
}

// renewHint creates a hint or gives it a new rev, so that each delete that was decided earlier
// fails.
func (rs *Records) renewHint(hint entitykey.Hint, failure entitykey.Failure) (paxos.Rev, error) {
	return rs.overwrite(hint.Key(rs.mandate.Kind), failure.HintValue())
}

// storedFailure returns the failure in the hint of an alarm, or zero if it cannot be read.
func (rs *Records) storedFailure(id string, alarm entitykey.Alarm) (failure entitykey.Failure) {
	if alarm.Failures == 0 {
		return failure
	}
	if a, err := rs.get(alarm.Hint(id).Key(rs.mandate.Kind)); err == nil {
		failure, _ = entitykey.ParseHintValue(term.Raw(a.Value))
	}
	return failure
}

// deleteHint deletes one rev of a hint. After a failure the hint stays until it is due.
func (rs *Records) deleteHint(hint entitykey.Hint, rev paxos.Rev) {
	_, _ = rs.store.swap(rs.ctx, hint.Key(rs.mandate.Kind), rev, nil)
}

// discardHint deletes, in the background, a hint that a swap of the record has made obsolete. rev
// is one that the hint had before that swap, or zero.
func (rs *Records) discardHint(hint entitykey.Hint, rev paxos.Rev) {
	rs.inBackground(func() {
		if !rev.IsZero() {
			rs.deleteHint(hint, rev)
		} else if a, err := rs.get(hint.Key(rs.mandate.Kind)); err == nil {
			_, _ = rs.CheckHint(hint, a.Rev) // see deleteHint
		}
	})
}

// Snapshot is an entry of a record, with its parsed value.
type Snapshot struct {
	Entry paxos.Entry
	entitykey.Record
}

// CheckHint reads the record of a hint whose rev the caller has read. It returns the record if the
// entity has to start, and deletes the hint if that is obsolete.
func (rs *Records) CheckHint(hint entitykey.Hint, rev paxos.Rev) (*Snapshot, error) {
	a, err := rs.get(rs.key(hint.ID))
	if errors.Is(err, status.ErrNotFound) {
		rs.deleteHint(hint, rev)
		return nil, nil
	} else if errors.Is(err, status.ErrDamaged) {
		return nil, nil // the hint is needed if the value returns
	} else if err != nil {
		return nil, err
	}
	value, err := entitykey.ParseRecord(term.Raw(a.Value))
	if err != nil {
		return nil, nil // a later release may need the hint
	}
	r := &Snapshot{a.Entry, value}
	if !r.mayNeed(hint) {
		rs.deleteHint(hint, rev)
		return nil, nil
	}
	return r, nil
}

// mayNeed reports whether the record needs a hint, or may after a save that is in flight.
func (r *Snapshot) mayNeed(hint entitykey.Hint) bool {
	if !hint.IsAlarm() {
		return !r.Idle
	}
	isSavePossible := r.Entry.Rev.Counter <= hint.Token
	return isSavePossible || r.Alarm.Hint(hint.ID) == hint
}
