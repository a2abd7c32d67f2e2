package fenced

import (
	"errors"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// Release replaces the owner of a record that the instance has claimed. It waits for a save in
// progress.
func (r *Record) Release(to etf.Term) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.rev.IsZero() {
		return nil
	}
	return r.records.throttled(func() error { return r.replaceOwner(to, true) })
}

// Delete deletes a record that the instance has claimed, and then its hints and its timers.
func (r *Record) Delete() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.dropTimersAfter(func(bool) error {
		err := r.records.throttled(func() error { return r.replaceOwner(entitykey.Idle, false) })
		if err == nil {
			r.discardAlarmHint(r.saved.Alarm)
		}
		return err
	})
}

// Disown releases a record that names the mandate although the entity is absent, as after a
// restore.
func (r *Record) Disown(to etf.Atom) {
	_ = r.records.throttled(func() error { // see replaceOwner
		a, err := r.records.get(r.records.key(r.id))
		if err != nil {
			return err
		}
		current, err := entitykey.ParseRecord(term.Raw(a.Value))
		if err != nil || current.Owner != r.records.mandate.Owner {
			return err
		}
		r.setSaved(a.Rev, current.Content, 0)
		return r.replaceOwner(to, true)
	})
}

// replaceOwner swaps the owner, and deletes an idle record without state. keep selects whether the
// content stays, including one that an operator has restored. After an error the record has another
// owner, is freed with the host key, or is disowned by its next request.
func (r *Record) replaceOwner(to etf.Term, keep bool) error {
	for rev, content := r.rev, r.saved; ; {
		value := content.Value(to)
		if !keep || to == entitykey.Idle && content.State == nil {
			value = nil
		}
		a, _, err := r.swap(rev, value)
		if err == nil || errors.Is(err, status.ErrNotFound) {
			break
		} else if !errors.Is(err, status.ErrChanged) {
			return err
		}
		current, parseErr := entitykey.ParseRecord(term.Raw(a.Value))
		if parseErr != nil || current.Owner != r.records.mandate.Owner {
			return err
		}
		rev, content = a.Rev, current.Content
	}
	if to == entitykey.Idle && r.records.mandate.Remember {
		r.records.discardHint(entitykey.Remembered(r.id), r.rememberedHint)
	}
	return nil
}
