package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// This file has the actions of "paxoskv entity" for failing alarms and messages.

// maxAlignedRows is the number of rows that are buffered, so that a table can align them.
const maxAlignedRows = 1000

var noneFailing = "no alarm or message is failing; \"" + progname.Name + " doctor\" reports work that is overdue"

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

// workPrinter prints a row for each alarm or message.
type workPrinter struct {
	*printer
	rows int
}

// newWorkPrinter returns a printer with some columns besides those that identify the work.
func (a *remoteCommand) newWorkPrinter(columns ...string) *workPrinter {
	a.print.list = true
	a.print.columns = append(append([]string{"kind", "id", "type", "method"}, columns...), "ticket")
	return &workPrinter{printer: &a.print}
}

// printWork prints a row. The format term has its cells as a map.
func (p *workPrinter) printWork(f remote.Failing, cells ...any) error {
	var workType, ticket any = etf.Atom("alarm"), nil
	if f.Ticket != nil {
		workType, ticket = etf.Atom("message"), wholeCell(f.Ticket.String())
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
		notef(p.session.errs, "%s", noneFailing)
	}
	return errors.Join(err, p.flush())
}

func (a *remoteCommand) listFailing(ctx context.Context, args entityArgs) error {
	p := a.newWorkPrinter(append([]string{"failures", "next_attempt"}, failureColumns...)...)
	return p.finish(a.ListFailing(ctx, args.scope(), func(f remote.Failing) error {
		cells := []any{nil, nil}
		if f.Failures > 0 {
			cells = []any{f.Failures, timeCell(f.NextAttempt)}
		}
		return p.printWork(f, append(cells, failureCells(f.Failure)...)...)
	}))
}

func (a *remoteCommand) retryFailing(ctx context.Context, args entityArgs) error {
	p, unsuccessful := a.newWorkPrinter("result", "error"), 0
	err := p.finish(a.Retry(ctx, args.scope(), func(r remote.Retried) error {
		if r.Result != remote.RetryOK {
			unsuccessful++
		}
		return p.printWork(r.Failing, etf.Atom(r.Result), userTextCell(r.Cause))
	}))
	if err != nil || unsuccessful == 0 {
		return err
	}
	return outcome{status: statusFailed, reason: "failed",
		text: fmt.Sprintf("%d of %d alarms and messages have not succeeded; they stay pending, and --failing lists them", unsuccessful, p.rows)}
}
