package hosting

import (
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// A notification lets the receiver's host start messages before its next poll, so a lost one only
// delays them. Its payload is their positions.

const (
	// notificationTimeout is the timeout of a notification. A poll has found its messages by then.
	notificationTimeout = 2 * time.Second
	// maxNotifications limits those that one host has in flight.
	maxNotifications = 4096
	// maxNotifiedMessages limits the positions in one.
	maxNotifiedMessages = 4096
)

func newNotification(id string, positions []byte) Request {
	return Request{Op: Mail, ID: id, Payload: positions}
}

// notifyReceivers sends notifications for the committed messages that are due before the next poll.
func (h *Host) notifyReceivers(posts []entitykey.Message) {
	soon := h.now().Add(alarmLookahead).UnixMilli()
	byReceiver := make(map[entitykey.Ticket][]byte)
	for i := range posts {
		if m := &posts[i]; !m.IsTimer || m.At < soon {
			receiver := entitykey.Ticket{Kind: m.Kind, ID: m.ID}
			byReceiver[receiver] = m.Append(byReceiver[receiver])
		}
	}
	for receiver, positions := range byReceiver {
		if via := bucket.Shared[registry](h.store).lookUp(string(receiver.Kind)); via != nil {
			via.notify(newNotification(receiver.ID, positions))
		}
	}
}

// notify routes a notification in the background, unless too many are in flight.
func (h *Host) notify(r Request) {
	if h.notifications.Add(1) > maxNotifications {
		h.notifications.Add(-1)
		return
	}
	go func() {
		defer h.notifications.Add(-1)
		h.route(h.alive, r, time.Now().Add(notificationTimeout))
	}()
}

func isNotification(payload []byte) bool {
	return len(payload)%entitykey.PositionBytes == 0 && len(payload) <= maxNotifiedMessages*entitykey.PositionBytes
}

// onNotified passes a notification for a running instance to the feeder. It is called with the
// host's mutex held.
func (m *mandate) onNotified(r *Request) {
	var tickets []entitykey.Ticket
	for encoded := range slices.Chunk(r.Payload, entitykey.PositionBytes) {
		if position, ok := entitykey.ParsePosition(encoded); ok {
			tickets = append(tickets, m.host.ticketOf(r.ID, position))
		}
	}
	if m.feeder != nil { // otherwise its first poll is still to come
		m.feeder.Notify(tickets)
	}
}
