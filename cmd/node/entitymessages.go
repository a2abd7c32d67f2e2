package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// This file has the actions of "paxoskv entity" for messages. They need no host.

var messageColumns = []string{"id", "method", "time", "age", "failures", "next_attempt", "error", "follows", "ticket", "request"}

// listMessages prints the pending messages to a kind, or to one of its entities.
func (a *remoteCommand) listMessages(ctx context.Context, args entityArgs) error {
	a.print.list, a.print.columns = true, messageColumns
	if a.print.format != "json" { // a request is too long for a table
		a.print.columns = messageColumns[:len(messageColumns)-1]
	}
	printPage := func(page []remote.StoredMessage) error {
		now := time.Now()
		for _, m := range page {
			if err := a.print.row([]byte(m.String()), messageCells(m, now)[:len(a.print.columns)]...); err != nil {
				return err
			}
		}
		return a.print.flush()
	}
	if args.hasID {
		return a.ListMessagesTo(ctx, args.kind, args.id, printPage)
	}
	return a.ListMessages(ctx, args.kind, printPage)
}

// messageCells returns the cells for messageColumns.
func messageCells(stored remote.StoredMessage, now time.Time) []any {
	var method, age, failures, nextAttempt, lastError, follows, content any
	if ms := now.UnixMilli() - stored.At; ms >= 0 {
		age = secondsCell(ms / 1000)
	}
	if m, err := stored.Parse(); err != nil {
		lastError = err.Error()
	} else {
		method, failures, follows = methodCell(m.Request), m.Failures, followsCell(&m)
		content = requestCell(m.Request)
		if m.Failures > 0 {
			nextAttempt, lastError = timeCell(m.RetryAt), status.OneLine(m.Error)
		}
	}
	return []any{termCell{[]byte(stored.ID)}, method, timeCell(stored.At), age, failures, nextAttempt, lastError, follows, wholeCell(stored.String()), content}
}

// methodCell returns the atom with which a request begins, or nil.
func methodCell(encoded term.Raw) any {
	name := remote.MethodOf(encoded)
	if name == "" {
		return nil
	}
	return status.OneLine(name)
}

// followsCell returns the tickets of the direct predecessors of a message, or nil.
func followsCell(m *entitykey.Message) any {
	predecessors := slices.Clone(m.Follows)
	for previous := range m.Earlier() {
		predecessors = append(predecessors, previous)
		break
	}
	if len(predecessors) == 0 {
		return nil
	}
	tickets := make([]string, len(predecessors))
	for i, t := range predecessors {
		tickets[i] = t.String()
	}
	return tickets
}

func parseTicket(arg string) (entitykey.Ticket, error) {
	text, err := parseEntityText("ticket", arg)
	if err != nil {
		return entitykey.Ticket{}, err
	}
	ticket, isTicket := entitykey.ParseTicket(text)
	if !isTicket {
		return ticket, fmt.Errorf("%w: %s is not a ticket: copy one from \"%s entity KIND --messages\", or drop all rejected messages of a kind with --rejected", config.ErrUsage, quote(arg), progname.Name)
	}
	return ticket, nil
}

func (a *remoteCommand) dropMessage(ctx context.Context, args entityArgs) error {
	t := args.ticket
	err := a.DropMessage(ctx, t)
	switch reason := request.ReasonOf(err); {
	case reason == "not_found":
		return notFound("no such message: it was handled, canceled or dropped; \"" + progname.Name + " entity KIND --messages\" lists the pending ones, and --rejected the rejected ones")
	case reason == "indeterminate":
		return indeterminate("the outcome is unknown: the message may have been dropped or handled, or may still be; check it with --messages")
	case err != nil:
		return err
	}
	a.print.columns = []string{"kind", "id", "result"}
	return a.print.printOne(etf.Atom("ok"), termCell{t.Kind}, termCell{[]byte(t.ID)}, "ok")
}
