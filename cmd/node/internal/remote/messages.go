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

// messageKeys converts between tickets and the keys of either pending or rejected messages.
type messageKeys struct {
	parse func(term.Raw) (entitykey.Ticket, bool)
	of    func(entitykey.Ticket) etf.Term
}

var pendingMessages = messageKeys{entitykey.ParseMessageKey, entitykey.Ticket.Key}

// ListMessages passes the pending messages to a kind to yield, page by page and in the order of
// their times. Those with lost values come last. c.Timeout applies to each page.
func (c *Cluster) ListMessages(ctx context.Context, kind etf.Atom, yield func([]StoredMessage) error) error {
	return c.listMessagesWithValues(ctx, pendingMessages, entitykey.MessagesOf(kind), yield)
}

func (c *Cluster) listMessagesWithValues(ctx context.Context, keys messageKeys, start etf.Term, yield func([]StoredMessage) error) error {
	err := c.listMessages(ctx, keys, start, true, yield)
	listed, hasLost := errors.AsType[*LostKeysError](err)
	if !hasLost {
		return err
	}
	var lost []StoredMessage
	for _, page := range listed.Pages {
		if ticket, isMessage := keys.parse(encoded(page.Key)); isMessage {
			lost = append(lost, StoredMessage{Ticket: ticket, IsLost: true})
		}
	}
	return yield(lost)
}

// ListMessagesTo is ListMessages for one receiver. It reads only the keys of the other messages.
func (c *Cluster) ListMessagesTo(ctx context.Context, kind etf.Atom, id string, yield func([]StoredMessage) error) error {
	return c.listMessagesTo(ctx, pendingMessages, entitykey.MessagesOf(kind), id, yield)
}

func (c *Cluster) listMessagesTo(ctx context.Context, keys messageKeys, start etf.Term, id string, yield func([]StoredMessage) error) error {
	return c.listMessages(ctx, keys, start, false, func(page []StoredMessage) error {
		var selected []StoredMessage
		for _, listed := range page {
			if listed.ID != id {
				continue
			}
			m, err := c.readStored(ctx, keys, listed.Ticket)
			if err == nil {
				selected = append(selected, m)
			} else if request.ReasonOf(err) != "not_found" {
				return err
			}
		}
		return yield(selected)
	})
}

// readStored reads one message. Its reason is not_found if there is none.
func (c *Cluster) readStored(ctx context.Context, keys messageKeys, t entitykey.Ticket) (StoredMessage, error) {
	e, err := request.EntryOf(c.Request(ctx, request.GetCall(keys.of(t)).With(request.OptNoWait)))
	if request.IsDamaged(err) {
		return StoredMessage{Ticket: t, IsLost: true}, nil
	}
	return StoredMessage{Ticket: t, Value: encoded(e.Value)}, err
}

// TicketsTo returns the pending messages to an entity, the earliest first. It reads only keys.
func (c *Cluster) TicketsTo(ctx context.Context, kind etf.Atom, id string) (tickets []entitykey.Ticket, _ error) {
	err := c.listMessages(ctx, pendingMessages, entitykey.MessagesOf(kind), false, func(page []StoredMessage) error {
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
		if err := ignoreAbsence(c.dropPending(ctx, t)); err != nil {
			return 0, err
		}
	}
	return len(tickets), nil
}

// listMessages lists the messages whose keys begin with a term.
func (c *Cluster) listMessages(ctx context.Context, keys messageKeys, start etf.Term, withValues bool, yield func([]StoredMessage) error) error {
	prefix, err := NewPrefix(start)
	if err != nil {
		return err
	}
	return c.ListPrefix(ctx, prefix, withValues, func(page []request.Entry) error {
		var messages []StoredMessage
		for _, e := range page {
			if ticket, isMessage := keys.parse(encoded(e.Key)); isMessage {
				messages = append(messages, StoredMessage{Ticket: ticket, Value: encoded(e.Value)})
			}
		}
		return yield(messages)
	}, request.OptSorted)
}

// DropMessage deletes a pending or a rejected message, whatever its value is. Its reason is
// not_found if it is neither. c.Timeout applies to each step.
func (c *Cluster) DropMessage(ctx context.Context, t entitykey.Ticket) error {
	if err := c.dropPending(ctx, t); request.ReasonOf(err) != "not_found" {
		return err
	}
	return c.DropRejected(ctx, t)
}

// dropPending deletes a message, and then the index key that it has if it is a timer. A running
// handler then cannot commit, because it checks the rev.
func (c *Cluster) dropPending(ctx context.Context, t entitykey.Ticket) error {
	err := c.deleteKey(ctx, t.Key())
	if ignoreAbsence(err) == nil {
		if err := ignoreAbsence(c.deleteKey(ctx, t.TimerKey())); err != nil {
			return err
		}
	}
	return err
}

// deleteKey deletes any entry of a key, within c.Timeout.
func (c *Cluster) deleteKey(ctx context.Context, key any) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	_, err := c.Delete(ctx, key, nil)
	return err
}

// ignoreAbsence returns nil for the reason not_found.
func ignoreAbsence(err error) error {
	if request.ReasonOf(err) == "not_found" {
		return nil
	}
	return err
}
