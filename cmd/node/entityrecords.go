package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// This file has the actions of "paxoskv entity" for records.

// metaColumns are the columns of metaCells.
var metaColumns = []string{"version", "alarm", "failures", "next_attempt"}

func metaCells(m entitykey.Meta) []any {
	switch alarm := m.Alarm; {
	case !alarm.IsSet():
		return []any{m.Version, nil, nil, nil}
	case alarm.Failures == 0:
		return []any{m.Version, timeCell(alarm.At), 0, nil}
	default:
		return []any{m.Version, timeCell(alarm.At), alarm.Failures, timeCell(alarm.Wake)}
	}
}

func timeCell(unixMilli int64) string {
	return time.UnixMilli(unixMilli).UTC().Format("2006-01-02T15:04:05.000Z")
}

var errNoEntity = notFound("no such entity: it has no instance and no state; \"" + progname.Name + " entity KIND --list\" lists the ids")

// showEntity prints what an entity has saved, whether it is running or not.
func (a *remoteCommand) showEntity(ctx context.Context, args entityArgs) error {
	kind, id := args.kind, args.id
	e, err := a.ReadEntity(ctx, kind, id)
	switch {
	case err != nil:
		return err
	case e.State == remote.EntityAbsent:
		return errNoEntity
	case e.Record.State == nil:
		return notFound("the entity has saved no state; omit --show to print where it runs")
	}
	value, err := term.Decode(e.Record.State)
	if err != nil {
		return err
	}
	failure, err := a.AlarmFailure(ctx, &e)
	if err != nil {
		return err
	}
	var node any
	if e.State == remote.EntityRunning {
		node = status.OneLine(string(e.Record.Owner.Pid.Node))
	}
	a.print.columns = slices.Concat([]string{"kind", "id", "state", "node"}, metaColumns, []string{"value"})
	cells := slices.Concat([]any{termCell{kind}, termCell{[]byte(id)}, e.State, node}, metaCells(e.Record.Meta), []any{termCell{value}})
	if failure.FailedAt != 0 {
		a.print.columns, cells = append(a.print.columns, failureColumns...), append(cells, failureCells(failure)...)
	}
	return a.print.printOne(value, cells...)
}

// listEntities prints the entities that have a saved state.
func (a *remoteCommand) listEntities(ctx context.Context, args entityArgs) error {
	records, err := remote.NewPrefix(entitykey.RecordsOf(args.kind))
	if err != nil {
		return err
	}
	a.print.list, a.print.columns = true, slices.Concat([]string{"id"}, metaColumns)
	return a.printListing(ctx, records, true, a.printListedEntity)
}

func (a *remoteCommand) printListedEntity(e request.Entry) error {
	key, keyErr := term.Key(e.Key)
	value, valueErr := term.Encode(e.Value)
	if err := errors.Join(keyErr, valueErr); err != nil {
		return err
	}
	_, id, isRecord := entitykey.ParseRecordKey(key)
	if !isRecord || !entitykey.HasState(value) {
		return nil
	}
	meta := make([]any, len(metaColumns)) // unknown for the record of a later release
	if record, err := entitykey.ParseRecord(value); err == nil {
		meta = metaCells(record.Meta)
	}
	return a.print.row([]byte(id), append([]any{termCell{[]byte(id)}}, meta...)...)
}

func (a *remoteCommand) reindexKind(ctx context.Context, args entityArgs) error {
	kind := args.kind
	exists, err := a.HasEntities(ctx, kind)
	if err != nil {
		return err
	} else if !exists {
		return notFound("nothing to index: the kind has no entities")
	}
	if err := a.MarkIndexStale(ctx, kind); err != nil {
		return err
	}
	a.print.columns = []string{"kind", "result"}
	return a.print.printOne(etf.Atom("ok"), termCell{kind}, "ok")
}
