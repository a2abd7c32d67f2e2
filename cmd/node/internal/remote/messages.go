package remote

import (
	"context"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/entitykey"
	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/term"
)

// StoredMessage is the key of a message, and its encoded value, which may be invalid.
type StoredMessage struct {
	entitykey.Ticket
	Value term.Raw
}

// ListMessages passes the pending messages to a kind to yield, page by page and in the order of
// their times. c.Timeout applies to each page.
func (c *Cluster) ListMessages(ctx context.Context, kind etf.Atom, yield func([]StoredMessage) error) error {
	return c.listMessages(ctx, kind, true, yield)
}

// ListMessagesTo is ListMessages for one receiver. It reads only the keys of the other messages.
func (c *Cluster) ListMessagesTo(ctx context.Context, kind etf.Atom, id string, yield func([]StoredMessage) error) error {
	return c.listMessages(ctx, kind, false, func(page []StoredMessage) error {
		var selected []StoredMessage
		for _, m := range page {
			if m.ID != id {
				continue
			}
			e, err := request.EntryOf(c.Request(ctx, request.GetCall(m.Key()).With(request.OptNoWait)))
			if request.ReasonOf(err) == "not_found" {
				continue
			} else if err != nil {
				return err
			}
			selected = append(selected, StoredMessage{m.Ticket, encoded(e.Value)})
		}
		return yield(selected)
	})
}

func (c *Cluster) listMessages(ctx context.Context, kind etf.Atom, withValues bool, yield func([]StoredMessage) error) error {
	prefix, err := NewPrefix(entitykey.MessagesOf(kind))
	if err != nil {
		return err
	}
	return c.ListPrefix(ctx, prefix, withValues, func(page []request.Entry) error {
		var messages []StoredMessage
		for _, e := range page {
			if ticket, isMessage := entitykey.ParseMessageKey(encoded(e.Key)); isMessage {
				messages = append(messages, StoredMessage{ticket, encoded(e.Value)})
			}
		}
		return yield(messages)
	}, request.OptSorted)
}

// DropMessage deletes a message, whatever its value is, within c.Timeout. Its reason is not_found
// if the message has ended. A running handler then cannot commit, because it checks the rev.
func (c *Cluster) DropMessage(ctx context.Context, t entitykey.Ticket) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	_, err := c.Delete(ctx, t.Key(), nil)
	return err
}
