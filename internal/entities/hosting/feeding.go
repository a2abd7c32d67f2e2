package hosting

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/messages"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// This file connects a mandate to its messages.Feeder.

const (
	// entityAttempts is how many messages wait in the inbox of an entity without Batch. Their reads
	// overlap the running handler.
	entityAttempts = 4
	// messageTimeSlice is how long the messages of an entity run before they yield to its other
	// requests.
	messageTimeSlice = 100 * time.Millisecond
	// forwardDelay is the pause after a message that another host has to run.
	forwardDelay = 2 * time.Second
	// messageLogInterval is the minimum time between two log lines about failed messages, and
	// between two about rejected ones.
	messageLogInterval = time.Second
	// refusalMemory is how long a refusal of a full cluster affects rejections. It exceeds the
	// longest backoff, so it covers the next attempt of a message whose rejection was refused.
	refusalMemory = 3 * time.Minute
)

// The log lines about messages.
const (
	FailedMessageLog   = "message failed, and will be repeated"
	RejectedMessageLog = "entity has rejected a message, which is kept for 30 days"
)

// Messages returns the messages of the kind, for users' tests.
func (h *Host) Messages(ctx context.Context) (messages.Store, error) {
	b, err := h.awaitBucket(ctx)
	return messages.Store{Bucket: b, Kind: h.kind, Backoff: alarmBackoff}, err
}

// feedMessages polls for messages, and delivers them until ctx is canceled.
func (m *mandate) feedMessages(ctx context.Context) {
	h := m.host
	attempts := entityAttempts
	if h.code.Batch {
		attempts = maxVerified
	}
	feeder := messages.NewFeeder(ctx, m.messages, m, attempts)
	h.mu.Lock()
	m.feeder = feeder
	h.unlock()
	h.poll(ctx, messages.PollOverlap, new(atomic.Bool), feeder.Poll)
}

// chargeMessage follows the handler of a message. At the end of a time slice it moves the queued
// messages behind all other requests. So a call waits for at most one slice and one handler of
// messages, and calls cannot starve messages either. It is called with the host's mutex held.
func (d *delivery) chargeMessage(took time.Duration) {
	d.messageTime += took
	if d.messageTime < messageTimeSlice {
		return
	}
	d.messageTime = 0
	for _, a := range slices.Collect(d.inbox.all) {
		if a.Op == dueMessage {
			d.inbox.remove(a)
			d.inbox.push(a)
		}
	}
}

func (h *Host) ticketOf(id string, p entitykey.Position) entitykey.Ticket {
	return entitykey.Ticket{Kind: etf.Atom(h.label), ID: id, Position: p}
}

// Locate implements messages.Host.
func (m *mandate) Locate(id string) (isLocal, isRunning bool) {
	h := m.host
	if m.instanceOf(id) != nil {
		return true, true
	}
	return h.members.Load().place(id, anyVersion) == h.self, false
}

// Attempt implements messages.Host.
func (m *mandate) Attempt(ticket entitykey.Ticket, ended messages.Ended) messages.Outcome {
	h, deadline := m.host, time.Now().Add(maxTimeout) // no caller waits for a message
	o := h.try(m.running, h.self, Request{Op: dueMessage, ID: ticket.ID, position: ticket.Position, ended: ended}, deadline, deadline)
	if o.verdict == moved {
		// That host has the entity, or the version of its state. If it is not repeatable, the
		// message waits without a failure.
		o = h.route(m.running, newNotification(ticket.ID, ticket.Append(nil)), time.Now().Add(DefaultTimeout))
		if o.verdict != startFailed {
			return messages.Postpone(forwardDelay)
		}
	}
	switch {
	case o.verdict == obstructed:
		return *o.obstacle
	case o.verdict == unavailable, o.verdict == busy, o.verdict != succeeded && m.isOver():
		return messages.Postpone(messages.RetryDelay)
	case o.verdict != succeeded:
		return h.onMessageFailed(ticket, o.err().Error())
	case IsFailure(o.value):
		return h.onMessageFailed(ticket, DescribeError(o.value))
	case resultOfReply(o.value) == status.ResultRejected:
		h.onMessageRejected(ticket, DescribeError(o.value))
	}
	return messages.Outcome{State: messages.Handled}
}

// DescribeError returns the cause in the reply {error, {failed, Text}} or {error, Atom}.
func DescribeError(reply term.Raw) string {
	reason := elements(reply, 2)[1]
	if parts := elements(reason, 2); len(parts) == 2 {
		text, _ := as[[]byte](parts[1])
		return string(text)
	}
	return string(atom(reason))
}

func (h *Host) onMessageFailed(t entitykey.Ticket, cause string) messages.Outcome {
	h.stats.FailedMessages.Add(1)
	if h.mayLog(FailedMessageLog, messageLogInterval) {
		h.log().Warn(FailedMessageLog, "id", t.ID, "err", cause, "ticket", t.String())
	}
	return messages.Outcome{State: messages.Failed, Cause: cause}
}

func (h *Host) onMessageRejected(t entitykey.Ticket, cause string) {
	h.stats.RejectedMessages.Add(1)
	if h.mayLog(RejectedMessageLog, messageLogInterval) {
		h.log().Warn(RejectedMessageLog, "id", t.ID, "err", cause, "ticket", t.String(),
			"hint", "list it with paxoskv entity "+h.label+" --rejected, and retry or drop it")
	}
}

// mayLackRoom reports whether the cluster may refuse a save that grows the data. It takes the
// mutex.
func (h *Host) mayLackRoom() bool {
	h.mu.Lock()
	defer h.unlock()
	return time.Since(h.lastFull) < refusalMemory || h.store.Driver.IsShortOfRoom()
}
