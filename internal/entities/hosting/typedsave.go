package hosting

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/entities/handlerenv"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
	"github.com/paxoskv/paxoskv/internal/entities/statemerge"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// This file saves the changes of a typed handler. With a receipt or a message, a save is a
// transaction. Only the goroutine of the handler calls these methods.

// Commit is like Save, but an invalid state or one without room does not kill the instance, because
// the caller undoes its changes.
func (t *typedInstance) Commit(state any, encoded term.Raw, alarm *time.Time, e handlerenv.Effects) error {
	t.liftDeadline()
	w, err := t.writesOf(e)
	if err != nil {
		return err
	}
	change := statemerge.Change{Stored: t.unsavedState(), State: state, Encoded: encoded}
	mayStage := alarm == nil && len(e.Canceled) == 0 // a canceled message leaves the inbox after the commit
	write := func(merged term.Raw) error { return t.write(merged, alarm, w, mayStage) }
	t.loaded.mu.Lock()
	defer t.loaded.mu.Unlock()
	if encoded == nil {
		return t.afterCommit(t.noteSave(write(nil)), w)
	}
	return t.afterCommit(t.mergeAndWrite(change, write), w)
}

// write saves a state, or leaves it to a group. A nil state keeps the saved one.
func (t *typedInstance) write(state term.Raw, alarm *time.Time, w fenced.Writes, mayStage bool) (err error) {
	size := cmp.Or(len(state), t.stateBytes)
	if err := t.checkSave(size, &w); err != nil {
		return err
	}
	if !mayStage || !t.stage(state, w) {
		err = t.writeAlone(state, alarm, w)
	}
	if err == nil {
		t.stateBytes = size
	}
	return err
}

// checkSave is CheckSave for a save after which the state has a size.
func (t *typedInstance) checkSave(size int, w *fenced.Writes) error {
	return CheckSave(t.stateBytes, size, w, t.host.store.Driver.Limits().Value)
}

func (t *typedInstance) writeAlone(state term.Raw, alarm *time.Time, w fenced.Writes) error {
	if err := t.Flush(t.ctx); err != nil {
		return err
	}
	if state == nil {
		return t.record.CommitUnchanged(w, t.span.Load())
	}
	return t.commit(state, alarm, w)
}

// Erase removes the state, the alarm and the timers, after the saves of earlier handlers.
func (t *typedInstance) Erase(e handlerenv.Effects) error {
	t.liftDeadline()
	w, err := t.writesOf(e.WithoutTimers(t.host.kind, t.entity.id))
	if err == nil {
		err = t.Flush(t.ctx)
	}
	if err != nil {
		return err
	}
	if w.IsEmpty() {
		return t.Instance.Erase()
	}
	t.loaded.mu.Lock()
	defer t.loaded.mu.Unlock()
	if err = t.checkSave(0, &w); err == nil {
		err = t.noteSave(t.commit(nil, nil, w))
	}
	return t.afterCommit(err, w)
}

// afterCommit kills the instance unless the save has succeeded, or has changed nothing.
func (t *typedInstance) afterCommit(err error, w fenced.Writes) error {
	if err == nil {
		t.uncommitted = nil
		return nil
	}
	isRejected := errors.Is(err, status.ErrTooLarge) || errors.Is(err, status.ErrFull) || errors.Is(err, term.ErrBadTerm) ||
		!w.IsEmpty() && errors.Is(err, status.ErrRefused) && !errors.Is(err, ErrOldHosts)
	if !isRejected || errors.Is(err, status.ErrIndeterminate) {
		return t.afterSave(err)
	}
	if fenced.IsFull(err) {
		t.refuseUncommitted(full) // a receipt would need room too
	}
	if !w.IsEmpty() && t.Flush(t.ctx) == nil {
		t.confirmSince(fenced.Now()) // an aborted transaction may have changed the rev
	}
	t.host.stats.FailedSaves.Add(1)
	return fmt.Errorf("cannot save the state: %w", err)
}

// writesOf returns what commits with the state of the running handler.
func (t *typedInstance) writesOf(e handlerenv.Effects) (fenced.Writes, error) {
	h := t.host
	s := Save{Kind: h.kind, ID: t.entity.id, Effects: e}
	switch a := t.uncommitted; {
	case a == nil:
	case a.Op == Once:
		// After a long handler, the store would refuse the deadline of the key.
		s.CallKey, s.ExpiresAt = a.Key.ID, max(a.Key.ExpiresAt(), h.now().Add(entitykey.ClockMargin).UnixMilli())
		s.Fingerprint = a.Key.Fingerprint
	default:
		s.Handled, s.Now, s.Node = &a.hold.message, h.now(), h.store.Node().Name()
		s.LacksRoom = resultOfReply(e.Reply) == status.ResultRejected && h.mayLackRoom()
	}
	w, err := s.Writes()
	if expiresAt := s.ExpiresAt; s.CallKey != "" {
		w.OnCommit(func() { h.receipts.add(expiresAt) })
	}
	if e.HasMessages() {
		posts, canceled := e.Posts, e.Canceled
		w.OnCommit(func() {
			t.withdrawCanceled(canceled)
			t.host.notifyReceivers(posts)
		})
	}
	return w, err
}

// conclude follows the handler of a call. If that has saved nothing, it commits the receipt or ends
// the message. A handler's error gets a receipt too, or a delayed duplicate could succeed after it.
func (t *typedInstance) conclude(r handlerenv.Result) handlerenv.Result {
	a := t.uncommitted
	switch {
	case a == nil:
		return r
	case t.ctx.Err() != nil, HasTimedOut(r.Reply, a.deadline): // a receipt would keep the resulting error
		t.refuseUncommitted(indeterminate)
		return r
	case t.isFenced() || a.isRefusedBy(r) || a.Op == dueMessage && IsFailure(r.Reply):
		t.uncommitted = nil
		return r
	}
	if a.Op == Once {
		r.Reply = handlerenv.ReceiptReply(r.Reply)
	}
	if err := t.Commit(nil, nil, nil, handlerenv.Effects{Reply: r.Reply}); err != nil {
		t.logFailedCall(a, err)
		v := indeterminate
		if isTooLarge(err) {
			v = noRoomForReceipt
		}
		t.refuseUncommitted(v)
	}
	return r
}

// isRefusedBy reports whether the request is a keyed call that a result ends without a receipt.
func (r *Request) isRefusedBy(result handlerenv.Result) bool {
	return r.acceptsRefusal && result.IsRefusal
}

// HasTimedOut reports whether the handler of a keyed call has failed after the deadline of its
// Context. The caller gets indeterminate, so the call needs no receipt, and a repetition may run.
func HasTimedOut(reply term.Raw, deadline time.Time) bool {
	return IsFailure(reply) && !time.Now().Before(deadline)
}

// refuseUncommitted answers the running keyed call or message, if it has not committed, instead of
// its handler.
func (t *typedInstance) refuseUncommitted(v verdict) {
	if a := t.uncommitted; a != nil {
		t.uncommitted = nil
		t.host.mu.Lock()
		defer t.host.unlock()
		t.host.answer(a, outcome{verdict: v})
	}
}
