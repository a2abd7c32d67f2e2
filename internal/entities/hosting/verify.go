package hosting

import (
	"errors"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/messages"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// Before the handler of a keyed call or a message runs, the instance verifies that the request has
// not taken effect, by reading its receipt or its key. One attempt holds the request from that read
// until its commit, so a duplicate finds the result. The reads of queued attempts run concurrently.
// Unless stated otherwise, the host's mutex is held.

const (
	// maxVerified is how many attempts of an inbox are verified ahead. They fill two groups.
	maxVerified = 2 * maxGroupCalls
	// receiptLimitLogInterval is the minimum time between two log lines about maxReceipts.
	receiptLimitLogInterval = time.Minute
)

// requestKey identifies a keyed call or a message among those of an entity.
type requestKey struct {
	call    string
	message entitykey.Position
}

func (r *Request) requestKey() requestKey { return requestKey{call: r.Key.ID, message: r.position} }

// hold is the exclusive right of an attempt to commit its request.
type hold struct {
	instance *typedInstance
	// isVerified is set once the handler may run, and hasBegun when it does. From then on the hold
	// outlasts the attempt's timeout.
	isVerified, hasBegun bool
	// message is the result of the read for a message.
	message messages.Stored
}

// mayBegin reports whether an attempt needs no verification, or has passed it.
func (a *attempt) mayBegin() bool { return !a.Op.isRepeatable() || a.hold != nil && a.hold.isVerified }

// verifyAhead starts the verification of the first attempts in the inbox, except for duplicates. It
// does nothing for a nil instance.
func (t *typedInstance) verifyAhead() {
	if t == nil || !t.host.code.Repeatable || t.over {
		return
	}
	left := maxVerified
	for a := range t.inbox.all {
		if a.hold == nil && a.Op.isRepeatable() && t.holders[a.requestKey()] == nil {
			t.startVerification(a)
		}
		left--
		if left == 0 {
			return
		}
	}
}

func (t *typedInstance) startVerification(a *attempt) {
	if t.holders == nil {
		t.holders = make(map[requestKey]*attempt)
	}
	held, request := &hold{instance: t}, a.Request
	t.holders[a.requestKey()], a.hold = a, held
	go func() {
		var message messages.Stored
		var refusal outcome
		if request.Op == Once {
			refusal = t.verifyCall(request.Key)
		} else {
			message, refusal = t.verifyMessage(&request)
		}
		t.host.mu.Lock()
		defer t.host.unlock()
		switch {
		case a.hold != held, t.isFenced(): // it has ended, or goes to the next instance
		case refusal.verdict != "":
			t.host.answer(a, refusal)
		default:
			held.isVerified, held.message = true, message
			t.wake()
		}
	}()
}

// verifyCall returns the reply to a keyed call that must not run, or the zero outcome. Like
// verifyMessage, it is called without the mutex.
func (t *typedInstance) verifyCall(key entitykey.CallKey) outcome {
	h := t.host
	reply, fingerprint, err := t.record.Receipt(key)
	if key.IsReused(fingerprint) {
		return outcome{verdict: keyReused}
	}
	if reply != nil {
		return outcome{verdict: succeeded, value: reply}
	}
	var latest time.Time
	if err == nil { // only a time from after the read proves that the receipt has not expired before it
		latest, err = h.store.Driver.Clocks.Now(t.ctx)
	}
	switch {
	case errors.Is(err, status.ErrIndeterminate):
		return outcome{verdict: indeterminate}
	case err != nil:
		return outcome{verdict: unavailable}
	case key.IsExpiredAt(latest):
		return outcome{verdict: expired}
	case h.receipts.isFull(latest):
		h.reportReceiptLimit()
		return outcome{verdict: busy}
	}
	return outcome{}
}

func (h *Host) reportReceiptLimit() {
	const message = "keyed calls get busy, because this host has reached its limit of unexpired receipts"
	h.stats.Refusals.Add(1)
	if h.mayLog(message, receiptLimitLogInterval) {
		h.log().Warn(message, "limit", maxReceipts, "hint", "shorten the Until or the Retention of the keys, or add hosts")
	}
}

// verifyMessage returns a message that may run, or else a reply for the feeder.
func (t *typedInstance) verifyMessage(r *Request) (messages.Stored, outcome) {
	mandate := t.entity.mandate
	m, o := mandate.messages.Check(t.ctx, t.host.ticketOf(r.ID, r.position), r.ended)
	if o.State != messages.Runnable {
		return messages.Stored{}, outcome{verdict: obstructed, obstacle: &o}
	}
	return m, outcome{}
}

// beginHeld precedes the handler of a verified attempt, which has left its queue.
func (a *attempt) beginHeld() {
	a.hold.hasBegun = true
	if a.Op == dueMessage {
		a.Payload, a.trace = a.hold.message.Request, a.hold.message.Trace
	}
}

// release ends the hold of an attempt, if any, and returns its instance or nil. The caller wakes
// that, because a duplicate may be waiting.
func (a *attempt) release() *typedInstance {
	if a.hold == nil {
		return nil
	}
	t := a.hold.instance
	delete(t.holders, a.requestKey())
	a.hold = nil
	return t
}

// withdrawCanceled answers the queued attempts for messages that a commit has deleted after their
// verification has begun. It takes the mutex.
func (t *typedInstance) withdrawCanceled(canceled []entitykey.Ticket) {
	t.host.mu.Lock()
	defer t.host.unlock()
	for _, ticket := range canceled {
		if a := t.holders[requestKey{message: ticket.Position}]; a != nil && !a.hold.hasBegun {
			t.host.answer(a, outcome{verdict: obstructed, obstacle: &messages.Outcome{State: messages.Absent}})
		}
	}
}
