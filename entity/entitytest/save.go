package entitytest

import (
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/entitykey"
	"github.com/paxoskv/paxoskv/internal/handlerenv"
	"github.com/paxoskv/paxoskv/internal/hosting"
	"github.com/paxoskv/paxoskv/internal/statemerge"
	"github.com/paxoskv/paxoskv/term"
)

// errDiscarded is the result of a run whose save has failed by World.FailNextSave.
var errDiscarded = fmt.Errorf("%w: FailNextSave has discarded the save", paxoskv.ErrIndeterminate)

func (h *host) Commit(state any, encoded term.Raw, alarm *time.Time, e handlerenv.Effects) error {
	if encoded == nil {
		return h.save(e, func(*record) {})
	}
	at, err := h.nextAlarm(alarm)
	if err != nil {
		return err
	}
	saved := h.record()
	change := statemerge.Change{Stored: saved.state, State: state, Encoded: encoded, DropUnknown: saved.version < h.code.Version}
	loss, err := h.codec.Save(change, func(merged term.Raw) error {
		isTransaction := h.uncommitted != nil || e.HasMessages()
		if err := handlerenv.StateBytes.Check(len(merged)); err != nil && isTransaction {
			return fmt.Errorf("cannot save the state: %w", err)
		}
		return h.save(e, func(r *record) {
			r.state, r.alarm, r.version = merged, at, h.code.Version
			r.adopt(h.code)
		})
	})
	if loss != "" {
		h.Logger().Warn(hosting.UnmergedMessage, "cause", loss)
	}
	return err
}

func (h *host) nextAlarm(alarm *time.Time) (time.Time, error) {
	switch {
	case alarm == nil:
		return h.Alarm(), nil
	case alarm.IsZero():
		return time.Time{}, nil
	case !h.code.HasAlarms:
		return time.Time{}, fmt.Errorf("%w: nothing would handle it; set Type.Alarm", entity.ErrBadAlarm)
	}
	ms, err := hosting.AlarmTime(*alarm)
	return time.UnixMilli(ms).In(h.world.Now().Location()), err
}

func (h *host) Erase(e handlerenv.Effects) error { return h.save(e, (*record).erase) }

// save atomically changes the record, and commits the effects and the running keyed call or
// message.
func (h *host) save(e handlerenv.Effects, change func(*record)) (err error) {
	w, request := h.world, h.uncommitted
	if request != nil && request.message == nil {
		if err := handlerenv.ReplyBytes.Check(len(e.Reply)); err != nil {
			return fmt.Errorf("cannot save the reply: %w", err)
		}
	}
	h.uncommitted = nil
	w.update(h.address, func(r *record) {
		if r.failsNextSave {
			r.failsNextSave, h.isKilled, err = false, true, errDiscarded
			return
		}
		change(r)
		var handled *message
		if request != nil {
			handled = request.message
			w.commitRequest(h.address, request, e.Reply)
		}
		w.commitMessages(e, handled)
	})
	return err
}

// repeatable is a request that commits with the state: a message, or else a keyed call.
type repeatable struct {
	message *message
	key     entitykey.CallKey
}

// commitRequest ends a message, or creates a receipt. It is called with mu held.
func (w *World) commitRequest(a address, request *repeatable, reply term.Raw) {
	if request.message != nil {
		w.messages.remove(request.message.Ticket)
	} else {
		w.receipts[receiptKey{a, request.key.ID}] = receipt{reply: reply, expiresAt: request.key.ExpiresAt()}
	}
}

// conclude follows the handler of a keyed call or a message, and commits that request if the
// handler has saved nothing.
func (h *host) conclude(reply term.Raw) {
	if h.uncommitted != nil {
		_ = h.save(handlerenv.Effects{Reply: reply}, func(*record) {}) // only FailNextSave fails it, which sets isKilled
	}
}
