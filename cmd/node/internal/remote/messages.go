package remote

import (
	"context"
	"errors"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// StoredMessage is the key of a message, and its encoded value, which may be invalid.
type StoredMessage struct {
	entitykey.Ticket
	Value term.Raw
	// IsLost is set instead of Value if no reachable node has an intact copy of it.
	IsLost bool
}

// Parse returns the message, or an error that describes its value in a few words.
func (m StoredMessage) Parse() (entitykey.Message, error) {
	if m.IsLost {
		return entitykey.Message{}, errors.New("damaged value")
	}
	parsed, err := entitykey.ParseMessage(m.Ticket, m.Value)
	if err != nil {
		return parsed, errors.New("invalid value")
	}
	return parsed, nil
}

// ListMessages passes the pending messages to a kind to yield, page by page and in the order of
// their times. Those with lost values come last. c.Timeout applies to each page.
func (c *Cluster) ListMessages(ctx context.Context, kind etf.Atom, yield func([]StoredMessage) error) error {
	return c.listMessagesWithValues(ctx, entitykey.MessagesOf(kind), yield)
}

func (c *Cluster) listMessagesWithValues(ctx context.Context, start etf.Term, yield func([]StoredMessage) error) error {
	err := c.listMessages(ctx, start, true, yield)
	listed, hasLost := errors.AsType[*LostKeysError](err)
	if !hasLost {
		return err
	}
	var lost []StoredMessage
	for _, page := range listed.Pages {
		if ticket, isMessage := entitykey.ParseMessageKey(encoded(page.Key)); isMessage {
			lost = append(lost, StoredMessage{Ticket: ticket, IsLost: true})
		}
	}
	return yield(lost)
}

// ListMessagesTo is ListMessages for one receiver. It reads only the keys of the other messages.
func (c *Cluster) ListMessagesTo(ctx context.Context, kind etf.Atom, id string, yield func([]StoredMessage) error) error {
	return c.listMessages(ctx, entitykey.MessagesOf(kind), false, func(page []StoredMessage) error {
		var selected []StoredMessage
		for _, m := range page {
			if m.ID != id {
				continue
			}
			e, err := request.EntryOf(c.Request(ctx, request.GetCall(m.Key()).With(request.OptNoWait)))
			switch {
			case request.ReasonOf(err) == "not_found":
				continue
			case request.IsDamaged(err):
				m.Value, m.IsLost = nil, true
			case err != nil:
				return err
			default:
				m.Value = encoded(e.Value)
			}
			selected = append(selected, m)
		}
		return yield(selected)
	})
}

// TicketsTo returns the pending messages to an entity, the earliest first. It reads only keys.
func (c *Cluster) TicketsTo(ctx context.Context, kind etf.Atom, id string) (tickets []entitykey.Ticket, _ error) {
	err := c.listMessages(ctx, entitykey.MessagesOf(kind), false, func(page []StoredMessage) error {
		for _, m := range page {
			if m.ID == id {
				tickets = append(tickets, m.Ticket)
			}
		}
		return nil
	})
	return tickets, err
}

// maxListings limits the listings of TicketsToDeleted.
const maxListings = 4

// TicketsToDeleted is TicketsTo after a delete. A listing can miss both a timer that runs meanwhile
// and the next one that it posts. That timer has started the entity, so an empty listing is
// repeated if the entity exists again.
func (c *Cluster) TicketsToDeleted(ctx context.Context, kind etf.Atom, id string) ([]entitykey.Ticket, error) {
	for listings := 1; ; listings++ {
		tickets, err := c.TicketsTo(ctx, kind, id)
		if err != nil || len(tickets) > 0 || listings == maxListings || c.isAbsent(ctx, kind, id) {
			return tickets, err
		}
	}
}

// dropMessagesTo drops the messages to a deleted entity, and returns how many it has found. It
// begins with the latest, because the follower of a dropped message would run.
func (c *Cluster) dropMessagesTo(ctx context.Context, kind etf.Atom, id string) (found int, _ error) {
	tickets, err := c.TicketsToDeleted(ctx, kind, id)
	if err != nil {
		return 0, err
	}
	for _, t := range slices.Backward(tickets) {
		if err := c.DropMessage(ctx, t); err != nil && request.ReasonOf(err) != "not_found" {
			return 0, err
		}
	}
	return len(tickets), nil
}

// listMessages lists the messages whose keys begin with a term.
func (c *Cluster) listMessages(ctx context.Context, start etf.Term, withValues bool, yield func([]StoredMessage) error) error {
	prefix, err := NewPrefix(start)
	if err != nil {
		return err
	}
	return c.ListPrefix(ctx, prefix, withValues, func(page []request.Entry) error {
		var messages []StoredMessage
		for _, e := range page {
			if ticket, isMessage := entitykey.ParseMessageKey(encoded(e.Key)); isMessage {
				messages = append(messages, StoredMessage{Ticket: ticket, Value: encoded(e.Value)})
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
