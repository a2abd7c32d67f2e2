package report

import (
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// describeRejected describes the key that keeps a message after its rejection.
func describeRejected(c keyChange) (subject string, event []Part) {
	ticket, isRejected := entitykey.ParseRejectedKey(c.key)
	if !isRejected {
		return "", nil
	}
	event = []Part{text("message rejected")}
	if c.entry == nil {
		event = []Part{text("rejected message retried, dropped or expired")}
	} else if m, _ := entitykey.ParseMessage(ticket, c.value); m.Error != "" { // zero if the value is omitted
		event = append(event, text(": "), Part{Term: workItem("", m.LastFailure()).Error})
	}
	return formatEntity(ticket.Kind, ticket.ID), event
}
