package main

import (
	"context"
	"fmt"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

// This file has "paxoskv entity --delete".

func (a *remoteCommand) deleteEntity(ctx context.Context, args entityArgs) error {
	var options []remote.DeleteOption
	if args.force {
		options = append(options, remote.Force)
	}
	if args.dropsMessages {
		dropped, err := a.DeleteEntityAndMessages(ctx, args.kind, args.id, options...)
		if err != nil {
			return explainDelete(err, args)
		}
		a.print.columns = []string{"kind", "id", "result", "dropped_messages"}
		return a.print.printOne(etf.Atom("ok"), termCell{args.kind}, termCell{[]byte(args.id)}, "ok", dropped)
	}
	err := a.DeleteEntity(ctx, args.kind, args.id, options...)
	if err == nil {
		a.print.columns = []string{"kind", "id", "result"}
		err = a.print.printOne(etf.Atom("ok"), termCell{args.kind}, termCell{[]byte(args.id)}, "ok")
	}
	if err == nil || request.ReasonOf(err) == "not_found" {
		a.notePendingMessages(ctx, args)
	}
	return explainDelete(err, args)
}

// notePendingMessages prints a notice if messages will start a deleted entity again. It changes
// neither the output nor the exit status, and takes at most --timeout.
func (a *remoteCommand) notePendingMessages(ctx context.Context, args entityArgs) {
	ctx, cancel := context.WithTimeout(ctx, a.Timeout)
	defer cancel()
	tickets, err := a.TicketsToDeleted(ctx, args.kind, args.id)
	found := fmt.Sprintf("the entity has pending messages that a delete keeps (%d)", len(tickets))
	if err != nil {
		found = "the entity's messages could not be listed in time, so some may be pending"
	} else if len(tickets) == 0 {
		return
	}
	notef(a.session.errs, "%s, which start it again without a state; --messages lists them, and --delete --drop-messages drops them", found)
}

// explainDelete returns the outcome for the error of a delete, which may be nil.
func explainDelete(err error, args entityArgs) error {
	switch request.ReasonOf(err) {
	case "not_found":
		return errNoEntity
	case "indeterminate":
		text := "the outcome is unknown: the entity may have been deleted, or may still be once its instance has stopped; check it with --show"
		if args.dropsMessages {
			text += " and --messages"
		}
		if !args.force {
			text += "; if it waits for casts that never finish, add --force, which drops them"
		}
		return indeterminate(text)
	}
	return err
}
