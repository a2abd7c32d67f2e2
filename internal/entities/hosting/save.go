package hosting

import (
	"errors"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/entities/handlerenv"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/messages"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/internal/store/txn"
)

// This file builds the save of a typed handler, and checks it against the limits. A cluster and an
// entitytest.World both use it.

// recordTupleBytes is what the tuple of a record adds to its state.
const recordTupleBytes = 2

// ErrNoRoomForReceipt is the error of a keyed call or a message that cannot commit even with an
// unchanged state.
var ErrNoRoomForReceipt = fmt.Errorf("%w: the entity's state is unchanged, because twice its size and the receipt or message exceed the store's limit value; "+
	"shrink it with a plain call, and repeat the request", status.ErrTooLarge)

// Save is what a handler commits besides its state and its alarm.
type Save struct {
	Kind etf.Term
	ID   string
	handlerenv.Effects
	// CallKey is the ID of the running keyed call, or "". Its receipt expires at ExpiresAt, in Unix
	// milliseconds. Fingerprint is that of its key.
	CallKey, Fingerprint string
	ExpiresAt            int64
	// Handled is the running message, or nil.
	Handled *messages.Stored
	// Now and Node are the time and the place of its attempt. If LacksRoom is set, its rejection
	// does not grow the stored data, so that a full cluster accepts it.
	Now       time.Time
	Node      string
	LacksRoom bool
	// CanceledBytes returns the size of a canceled message's value. If it is nil, only the store
	// counts those values.
	CanceledBytes func(entitykey.Ticket) int
}

// Writes returns the steps that commit with the record.
func (s *Save) Writes() (w fenced.Writes, _ error) {
	if s.CallKey != "" {
		if err := handlerenv.ReplyBytes.Check(len(s.Reply)); err != nil {
			return w, fmt.Errorf("cannot save the reply: %w", err)
		}
		w.AddReceipt(entitykey.ReceiptKey(s.Kind, s.ID, s.CallKey), s.Reply, s.ExpiresAt)
	}
	if s.Fingerprint != "" {
		key := entitykey.FingerprintKey(s.Kind, s.ID, s.CallKey, s.ExpiresAt)
		w.AddReceipt(key, []byte(s.Fingerprint), entitykey.FingerprintExpiresAt(s.ExpiresAt))
	}
	if s.Handled != nil {
		s.endHandled(&w)
	}
	for i := range s.Posts {
		m := &s.Posts[i]
		w.Post(m)
		if m.IsTimerOf(s.Kind, s.ID) {
			w.SetTimer(m.Ticket)
		}
	}
	for _, t := range s.Canceled {
		switch {
		case s.Handled != nil && t == s.Handled.Ticket: // a timer may cancel itself
			continue
		case s.CanceledBytes == nil:
			w.Cancel(t, 0)
		default:
			w.Cancel(t, s.CanceledBytes(t))
		}
		w.EndTimer(t)
	}
	return w, nil
}

// endHandled consumes the running message, and keeps it under another key if it is rejected.
func (s *Save) endHandled(w *fenced.Writes) {
	m := s.Handled
	w.Consume(m.Ticket, m.Rev, m.Bytes)
	if m.IsTimer || m.At > s.Now.UnixMilli() { // a test that fires a timer early resets IsTimer
		w.EndTimer(m.Ticket)
	}
	rejected, isRejected := s.Rejected()
	if !isRejected {
		return
	}
	value := rejected.Value()
	if s.LacksRoom {
		value = rejected.ValueWithin(m.Bytes)
	}
	w.KeepRejected(m.Ticket, value, s.Now.Add(entitykey.RejectedRetention).UnixMilli())
}

// Rejected returns the running message as it is kept, if the reply rejects it.
func (s *Save) Rejected() (_ entitykey.Message, isRejected bool) {
	if s.Handled == nil || resultOfReply(s.Reply) != status.ResultRejected {
		return entitykey.Message{}, false
	}
	return s.Handled.Rejected(DescribeError(s.Reply), s.Now.UnixMilli(), s.Node), true
}

// CheckSave returns ErrTooLarge if a save exceeds a limit. stored and next are the sizes of the
// state before and after it.
func CheckSave(stored, next int, w *fenced.Writes, valueLimit int) error {
	if err := handlerenv.StateBytes.Check(next); err != nil && next > stored && !w.IsEmpty() {
		return fmt.Errorf("%w; only a plain call without messages can grow such a state", err)
	}
	if next+recordTupleBytes > valueLimit {
		return driver.TooLarge("value", next+recordTupleBytes, valueLimit)
	}
	if w.IsEmpty() {
		return nil
	}
	switch size := w.Size.Plus(txn.Size{Exempt: stored + next}); {
	case size.Fits(valueLimit):
		return nil
	case size.Limit(valueLimit) < valueLimit:
		return fmt.Errorf("%w: the receipt and the messages have %d bytes, and a transaction is limited to %d; post or cancel fewer messages in one handler",
			status.ErrTooLarge, size.Counted, txn.MaxBytes)
	default:
		return fmt.Errorf("%w: the transaction has %d bytes with the old and the new state, and the store's limit value is %d; "+
			"post fewer messages, or shrink the state with a plain call", status.ErrTooLarge, size.Total(), valueLimit)
	}
}

// isTooLarge reports whether a save has changed nothing because it exceeds a limit.
func isTooLarge(err error) bool {
	return errors.Is(err, status.ErrTooLarge) && !errors.Is(err, status.ErrIndeterminate)
}
