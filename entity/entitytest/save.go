package entitytest

import (
	"errors"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/entities/handlerenv"
	"github.com/paxoskv/paxoskv/internal/entities/hosting"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/messages"
	"github.com/paxoskv/paxoskv/internal/entities/statemerge"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// errDiscarded is the result of a run whose save has failed by World.FailNextSave.
var errDiscarded = fmt.Errorf("%w: FailNextSave has discarded the save", paxoskv.ErrIndeterminate)

func (h *host) Commit(state any, encoded term.Raw, alarm *time.Time, e handlerenv.Effects) error {
	if encoded == nil {
		return h.saveUnchanged(e)
	}
	at, err := h.nextAlarm(alarm)
	if err != nil {
		return err
	}
	saved := h.record()
	change := statemerge.Change{Stored: saved.state, State: state, Encoded: encoded, IsOlder: saved.version < h.code.Version}
	return h.codec.Save(change, func(merged term.Raw) error {
		return h.save(e, len(merged), func(r *record) {
			r.state, r.alarm, r.version = merged, at, h.code.Version
			r.adopt(h.code)
		})
	})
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

func (h *host) Erase(e handlerenv.Effects) error {
	return h.save(e.WithoutTimers(etf.Atom(h.kind), h.id), 0, func(*record) { h.world.erase(h.address) })
}

// erase deletes an entity with its alarm and its timers. It is called with mu held.
func (w *World) erase(a address) {
	w.recordOf(a).erase()
	w.messages.dropTimers(a)
}

func (h *host) saveUnchanged(e handlerenv.Effects) error {
	return h.save(e, len(h.record().state), func(*record) {})
}

// save atomically changes the record, and commits the effects and the running keyed call or
// message. stateBytes is the size of the state after the change.
func (h *host) save(e handlerenv.Effects, stateBytes int, change func(*record)) (err error) {
	s := h.saveOf(e)
	if err := h.checkSave(s, stateBytes); err != nil {
		return err
	}
	w, request := h.world, h.uncommitted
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
		if rejected, isRejected := s.Rejected(); isRejected {
			w.messages.rejected = append(w.messages.rejected, rejected)
		}
		w.commitMessages(h.address, e, handled)
	})
	return err
}

// saveOf returns what commits with the state of the running handler.
func (h *host) saveOf(e handlerenv.Effects) *hosting.Save {
	w := h.world
	s := &hosting.Save{Kind: etf.Atom(h.kind), ID: h.id, Effects: e, CanceledBytes: w.messageBytes}
	switch request := h.uncommitted; {
	case request == nil:
	case request.message == nil:
		s.CallKey, s.Fingerprint, s.ExpiresAt = request.key.ID, request.key.Fingerprint, request.key.ExpiresAt()
	default:
		s.Handled, s.Now = &messages.Stored{Message: request.message.Message, Bytes: w.messageBytes(request.message.Ticket)}, w.Now()
	}
	return s
}

// checkSave returns the error with which a cluster would refuse a save.
func (h *host) checkSave(s *hosting.Save, stateBytes int) error {
	writes, err := s.Writes()
	if err != nil {
		return err
	}
	if err := hosting.CheckSave(len(h.record().state), stateBytes, &writes, int(h.world.valueLimit.Load())); err != nil {
		return fmt.Errorf("cannot save the state: %w", err)
	}
	return nil
}

// messageBytes returns the size of the value that a store would have for a message.
func (w *World) messageBytes(t entitykey.Ticket) int {
	m, isPending := w.findMessage(t)
	if !isPending {
		return 0
	}
	value, _ := term.Encode(m.Value()) // it has only binaries, integers and atoms
	return len(value)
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
		w.receipts[receiptKey{a, request.key.ID}] = receipt{reply: reply, fingerprint: request.key.Fingerprint, expiresAt: request.key.ExpiresAt()}
	}
}

// conclude follows the handler of a keyed call or a message, and commits that request if the
// handler has saved nothing.
func (h *host) conclude(reply term.Raw) error {
	if h.uncommitted == nil {
		return nil
	}
	err := h.saveUnchanged(handlerenv.Effects{Reply: reply})
	if errors.Is(err, paxoskv.ErrTooLarge) {
		return hosting.ErrNoRoomForReceipt
	}
	return err
}
