package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// This file has the actions of "paxoskv entity" for failing alarms and messages.

// maxAlignedRows is the number of rows that are buffered, so that a table can align them.
const maxAlignedRows = 1000

var noneFailing = "no alarm or message is failing or rejected; \"" + progname.Name + " doctor\" reports work that is overdue"

// failureColumns are the columns of failureCells.
var failureColumns = []string{"failed_at", "failed_on", "error"}

func failureCells(f entitykey.Failure) []any {
	var failedAt any
	if f.FailedAt != 0 {
		failedAt = timeCell(f.FailedAt)
	}
	return []any{failedAt, userTextCell(f.Node), userTextCell(f.Error)}
}

// userTextCell returns the cell for text that may have any bytes, or nil if it is empty.
func userTextCell(text string) any {
	if text == "" {
		return nil
	}
	return wholeCell(status.OneLine(text))
}

// requestCell returns the cell for an encoded request, or nil if it is no term.
func requestCell(encoded term.Raw) any {
	decoded, err := term.Decode(encoded)
	if err != nil {
		return nil
	}
	return termCell{decoded}
}

// workPrinter prints a row for each alarm or message.
type workPrinter struct {
	*printer
	rows int
	// none is the notice for a listing without rows.
	none string
}

// newWorkPrinter returns a printer with some columns besides those that identify the work.
func (a *remoteCommand) newWorkPrinter(none string, columns ...string) *workPrinter {
	a.print.list = true
	a.print.columns = append(append([]string{"kind", "id", "type", "method"}, columns...), "ticket")
	return &workPrinter{printer: &a.print, none: none}
}

// printWork prints a row. The format term has its cells as a map.
func (p *workPrinter) printWork(f remote.Failing, cells ...any) error {
	var workType, ticket any = etf.Atom("alarm"), nil
	if f.Ticket != nil {
		workType, ticket = etf.Atom("message"), wholeCell(f.Ticket.String())
	}
	if f.IsRejected {
		workType = etf.Atom("rejected")
	}
	cells = append(append([]any{termCell{f.Kind}, termCell{[]byte(f.ID)}, workType, userTextCell(f.Method)}, cells...), ticket)
	var whole term.Map
	for i, cell := range cells {
		if cell != nil {
			whole = append(whole, term.Pair{Key: etf.Atom(p.columns[i]), Value: termOfCell(cell)})
		}
	}
	p.rows++
	if err := p.row(whole, cells...); err != nil || p.rows%maxAlignedRows != 0 {
		return err
	}
	return p.flush()
}

// termOfCell returns the term in a cell. Text becomes a binary.
func termOfCell(cell any) any {
	switch v := cell.(type) {
	case termCell:
		return v.term
	case string:
		return []byte(v)
	case wholeCell:
		return []byte(v)
	}
	return cell
}

// finish follows a listing that has ended with err.
func (p *workPrinter) finish(err error) error {
	if err == nil && p.rows == 0 {
		notef(p.session.errs, "%s", p.none)
	}
	return errors.Join(err, p.flush())
}

func (a *remoteCommand) listFailing(ctx context.Context, args entityArgs) error {
	return a.printFailing(noneFailing, func(yield func(remote.Failing) error) error {
		err := a.ListFailing(ctx, args.scope(), yield)
		if _, hasLost := errors.AsType[*remote.LostKeysError](err); err != nil && !hasLost {
			return err
		}
		return errors.Join(err, a.ListRejected(ctx, args.scope(), yield))
	})
}

// printFailing prints a listing, or the notice none.
func (a *remoteCommand) printFailing(none string, list remote.Listing) error {
	p := a.newWorkPrinter(none, slices.Concat([]string{"failures", "next_attempt"}, failureColumns, []string{"request"})...)
	return p.finish(list(func(f remote.Failing) error {
		var failures, nextAttempt any
		if f.Failures > 0 {
			failures = f.Failures
		}
		if f.Failures > 0 && !f.IsRejected {
			nextAttempt = timeCell(f.NextAttempt)
		}
		return p.printWork(f, slices.Concat([]any{failures, nextAttempt}, failureCells(f.Failure), []any{requestCell(f.Request)})...)
	}))
}

func (a *remoteCommand) retryFailing(ctx context.Context, args entityArgs) error {
	if args.hasTicket {
		return a.retryMessage(ctx, args.ticket)
	}
	const none = "no alarm or message is failing; add --rejected to retry rejected messages"
	return a.retry(ctx, none, func(yield func(remote.Failing) error) error { return a.ListFailing(ctx, args.scope(), yield) })
}

func (a *remoteCommand) retryMessage(ctx context.Context, t entitykey.Ticket) error {
	f, err := a.FindFailing(ctx, t)
	if request.ReasonOf(err) == "not_found" {
		return notFound("the message is neither failing nor rejected; \"" + progname.Name + " entity --failing\" lists those that are")
	} else if err != nil {
		return err
	}
	return a.retry(ctx, "", func(yield func(remote.Failing) error) error { return yield(f) })
}

// retry retries the work in a listing, and prints the results or the notice none.
func (a *remoteCommand) retry(ctx context.Context, none string, list remote.Listing) error {
	p, unsuccessful := a.newWorkPrinter(none, "result", "error"), 0
	err := p.finish(a.Retry(ctx, list, func(r remote.Retried) error {
		if r.Result != remote.RetryOK {
			unsuccessful++
		}
		return p.printWork(r.Failing, etf.Atom(r.Result), userTextCell(r.Cause))
	}))
	if err != nil || unsuccessful == 0 {
		return err
	}
	return outcome{status: statusFailed, reason: "failed",
		text: fmt.Sprintf("%d of %d alarms and messages have not succeeded; they stay pending or rejected, and --failing or --messages lists them",
			unsuccessful, p.rows)}
}
