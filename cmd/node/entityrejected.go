package main

import (
	"context"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

// This file has the actions of "paxoskv entity --rejected". A rejection is a decision of the
// application, so only that flag or a ticket makes the command retry a rejected message.

const noneRejected = "no message is rejected"

// rejectedActions replace entityActions if --rejected is set. The first is the default.
var rejectedActions = []entityAction{
	{flag: "failing", arguments: "[KIND] [ID]", run: (*remoteCommand).listRejected},
	{flag: "retry", arguments: "KIND [ID]", run: (*remoteCommand).retryRejected},
	{flag: "drop", arguments: "KIND [ID]", run: (*remoteCommand).dropRejected},
}

func (a *remoteCommand) listRejected(ctx context.Context, args entityArgs) error {
	return a.printFailing(noneRejected, func(yield func(remote.Failing) error) error {
		return a.ListRejected(ctx, args.scope(), yield)
	})
}

func (a *remoteCommand) retryRejected(ctx context.Context, args entityArgs) error {
	if args.hasTicket {
		return a.retryMessage(ctx, args.ticket)
	}
	return a.retry(ctx, noneRejected, func(yield func(remote.Failing) error) error {
		return a.ListRejected(ctx, args.scope(), yield)
	})
}

// dropRejected prints each message with its request, of which the store keeps no other copy.
func (a *remoteCommand) dropRejected(ctx context.Context, args entityArgs) error {
	p := a.newWorkPrinter(noneRejected, "result", "request")
	return p.finish(a.ListRejected(ctx, args.scope(), func(f remote.Failing) error {
		err := a.DropRejected(ctx, *f.Ticket)
		if request.ReasonOf(err) == "not_found" {
			return nil
		} else if err != nil {
			return err
		}
		return p.printWork(f, etf.Atom("ok"), requestCell(f.Request))
	}))
}
