package entitytest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/entities/handlerenv"
	"github.com/paxoskv/paxoskv/internal/entities/hosting"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/messages"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// This file keeps and runs the messages of a World.

// message is a pending message. The World's mutex protects isWaiting and the fields about failures.
type message struct {
	entitykey.Message
	// isWaiting is set until Advance reaches the time or the end of the backoff.
	isWaiting bool
	// depth is the number of messages that have led to this one without a wait.
	depth int
	// isOwnTimer is set if its receiver has posted it with a time.
	isOwnTimer bool
}

func receiverOf(t entitykey.Ticket) address { return address{string(t.Kind), t.ID} }

// messageSet has the messages of a World.
type messageSet struct {
	// posted has the pending ones in the order of their posts.
	posted   []*message
	byTicket map[entitykey.Ticket]*message
	// rejected has the rejected messages, which are not pending. It may include expired ones.
	rejected []entitykey.Message
}

func (s *messageSet) add(m *message) {
	s.posted, s.byTicket[m.Ticket] = append(s.posted, m), m
}

func (s *messageSet) has(t entitykey.Ticket) bool { return s.byTicket[t] != nil }

func (s *messageSet) remove(t entitykey.Ticket) {
	if m := s.byTicket[t]; m != nil {
		i := slices.Index(s.posted, m)
		s.posted = slices.Delete(s.posted, i, i+1)
		delete(s.byTicket, t)
	}
}

// dropTimers removes the timers that an entity has posted to itself.
func (s *messageSet) dropTimers(a address) {
	s.posted = slices.DeleteFunc(s.posted, func(m *message) bool {
		isDropped := m.isOwnTimer && receiverOf(m.Ticket) == a
		if isDropped {
			delete(s.byTicket, m.Ticket)
		}
		return isDropped
	})
}

func (s *messageSet) isBlocked(m *message) bool {
	for earlier := range m.Earlier() {
		if s.has(earlier) {
			return true
		}
	}
	return slices.ContainsFunc(m.Follows, s.has)
}

// commitMessages applies the cancellations and the posts of a sender's handler. handled is the
// message of that handler, or nil. It is called with mu held.
func (w *World) commitMessages(sender address, e handlerenv.Effects, handled *message) {
	for _, t := range e.Canceled {
		w.messages.remove(t)
	}
	for _, posted := range e.Posts {
		m, a := &message{Message: posted, isWaiting: posted.At > w.now.UnixMilli()}, receiverOf(posted.Ticket)
		m.isOwnTimer = m.IsTimerOf(etf.Atom(sender.kind), sender.id)
		if handled != nil && !m.isWaiting {
			m.depth = handled.depth + 1
		}
		if m.depth > maxRepeats {
			w.t.Error(a.wrap(fmt.Errorf("a message is dropped, because %d have posted one another without a delay; check for a cycle", maxRepeats)))
			continue
		}
		if r, code := w.recordOf(a), e.Receivers[m.Kind]; r.messageCode.Start == nil || r.checkVersion(code) == nil {
			r.messageCode = code
		}
		w.messages.add(m)
	}
}

// newestRunnable returns the message to run next, or nil. It is called with mu held.
func (w *World) newestRunnable() *message {
	for _, m := range slices.Backward(w.messages.posted) {
		if !m.isWaiting && w.records[receiverOf(m.Ticket)].failure == nil && !w.messages.isBlocked(m) {
			return m
		}
	}
	return nil
}

// runDueMessages ends the waits that are over, and runs the messages that can run.
func (w *World) runDueMessages() {
	w.begin()
	defer w.finish()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, m := range w.messages.posted {
		m.isWaiting = m.isWaiting && m.DueAt() > w.now.UnixMilli()
	}
}

// runMessage makes one attempt. After a discarded save the message stays runnable.
func (w *World) runMessage(m *message) {
	a := receiverOf(m.Ticket)
	var refusal error
	result, err := w.run(w.t.Context(), a, w.read(a).messageCode, func(h *host, scope handlerenv.Scope) (result handlerenv.Result) {
		result, refusal = h.handleMessage(scope, m)
		return result
	})
	switch err = cmp.Or(err, refusal); {
	case errors.Is(err, errDiscarded):
	case err != nil:
		w.backOff(m, err.Error())
	case result.Err == nil:
	case hosting.IsFailure(result.Reply):
		w.backOff(m, hosting.DescribeError(result.Reply))
	default:
		w.log.Warn(hosting.RejectedMessageLog, "kind", a.kind, "id", a.id, "err", result.Err, "hint", "list it with entitytest.Rejected")
	}
}

func (h *host) handleMessage(scope handlerenv.Scope, m *message) (handlerenv.Result, error) {
	if _, isPending := h.world.findMessage(m.Ticket); !isPending { // a concurrent request has canceled it
		return handlerenv.Result{}, nil
	}
	h.lastUse = h.world.Now()
	h.firing, h.uncommitted = time.UnixMilli(m.At).In(h.lastUse.Location()), &repeatable{message: m}
	result := h.handlers.HandleMessage(scope, m.Request)
	h.firing = time.Time{}
	if hosting.IsFailure(result.Reply) {
		return result, nil
	}
	return result, h.conclude(result.Reply)
}

// backOff delays a failed message. It logs only a new cause, because one Advance can repeat a
// message for days.
func (w *World) backOff(m *message, cause string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	previous := m.Error
	m.isWaiting = true
	messages.AddFailure(&m.Message, cause, w.now.Add(hosting.NominalBackoff(m.Failures)))
	if m.Failures == 1 || m.Error != previous {
		w.log.Warn(hosting.FailedMessageLog, "kind", m.Kind, "id", m.ID, "err", cause)
	}
}

// findMessage returns a copy of a message.
func (w *World) findMessage(t entitykey.Ticket) (_ entitykey.Message, isPending bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m := w.messages.byTicket[t]; m != nil {
		return m.Message, true
	}
	return entitykey.Message{}, false
}

// pending returns copies of the messages to an entity, the earliest first.
func (w *World) pending(a address) (found []entitykey.Message) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, m := range w.messages.posted {
		if receiverOf(m.Ticket) == a {
			found = append(found, m.Message)
		}
	}
	slices.SortStableFunc(found, func(x, y entitykey.Message) int { return cmp.Compare(x.At, y.At) })
	return found
}

// fireMessage implements FireMessage.
func (w *World) fireMessage(t entitykey.Ticket) error {
	before, isPending := w.findMessage(t)
	if !isPending {
		return ErrNoMessage
	}
	w.begin()
	w.endWait(t)
	w.finish()
	after, isPending := w.findMessage(t)
	switch {
	case !isPending:
		return nil
	case after.Failures > before.Failures:
		return failureOf(&after)
	}
	return errStillPending
}

func (w *World) endWait(t entitykey.Ticket) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m := w.messages.byTicket[t]; m != nil {
		m.isWaiting = false
	}
}
