package remote

import (
	"context"
	"errors"

	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/internal/store/txn"
)

// This file has the messages that their receivers have rejected. It needs no host.

var rejectedMessages = messageKeys{entitykey.ParseRejectedKey, entitykey.Ticket.RejectedKey}

// ListRejected passes the rejected messages to yield, in the order of their times. c.Timeout
// applies to each read.
func (c *Cluster) ListRejected(ctx context.Context, s Scope, yield func(Failing) error) error {
	yieldPage := func(page []StoredMessage) error {
		for _, stored := range page {
			if err := yield(rejectedMessage(stored)); err != nil {
				return err
			}
		}
		return nil
	}
	switch {
	case s.HasID:
		return c.listMessagesTo(ctx, rejectedMessages, entitykey.RejectedOf(s.Kind), s.ID, yieldPage)
	case s.HasKind:
		return c.listMessagesWithValues(ctx, rejectedMessages, entitykey.RejectedOf(s.Kind), yieldPage)
	}
	return c.listMessagesWithValues(ctx, rejectedMessages, entitykey.AllRejected(), yieldPage)
}

func rejectedMessage(stored StoredMessage) Failing {
	f, _ := failingMessage(stored)
	f.IsRejected, f.NextAttempt = true, 0
	return f
}

// DropRejected deletes a rejected message within c.Timeout. Its reason is not_found if there is
// none.
func (c *Cluster) DropRejected(ctx context.Context, t entitykey.Ticket) error {
	return c.deleteKey(ctx, t.RejectedKey())
}

// errNotRejected is the result of reinstate for a message that has changed since its listing.
var errNotRejected = errors.New("the message has been retried or dropped meanwhile, or has expired")

// reinstate makes a rejected message pending again, within c.Timeout. It is one transaction, so
// concurrent retries create the message once.
func (c *Cluster) reinstate(ctx context.Context, t entitykey.Ticket) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	e, err := c.Get(ctx, request.GetCall(t.RejectedKey()), request.OptRev)
	if request.ReasonOf(err) == "not_found" {
		return errNotRejected
	} else if err != nil {
		return err
	}
	rejected, err := entitykey.ParseMessage(t, encoded(e.Value))
	if err != nil {
		return err
	}
	m := rejected.Retried()
	err = c.Commit(ctx, []bucket.Step{
		{Kind: txn.IfRev, Query: bucket.Query{Key: t.RejectedKey()}, Rev: e.Rev},
		{Kind: txn.Delete, Query: bucket.Query{Key: t.RejectedKey()}},
		{Kind: txn.Create, Query: bucket.Query{Key: t.Key(), Value: m.Value()}},
	})
	if _, isFalse := request.FalseConditionOf(err); isFalse {
		return errNotRejected
	}
	return err
}
