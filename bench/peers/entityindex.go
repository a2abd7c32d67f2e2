package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// This file reads and writes the keys of the counters directly, in the nodes' processes.

// awaitIndex waits until a host has repaired the index.
func awaitIndex(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 3*patience)
	defer cancel()
	key := entitykey.IndexKey(counterKind)
	for ; ; pause() {
		e, err := paxoskv.Get(ctx, key)
		if err != nil && !errors.Is(err, paxoskv.ErrNotFound) {
			return fmt.Errorf("cannot wait for the repair of the index: %w", err)
		}
		if e.Value == etf.Term(entitykey.Complete) {
			return nil
		}
	}
}

// reindex marks the index as stale, and waits for its repair.
func reindex(ctx context.Context) error {
	if _, err := paxoskv.Default().Set(ctx, entitykey.IndexKey(counterKind), entitykey.Stale); err != nil {
		return err
	}
	return awaitIndex(ctx)
}

// awaitHints waits until the index has a number of hints. Hosts delete them in the background.
func awaitHints(ctx context.Context, want int) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for ; ; pause() {
		n := 0
		for _, err := range paxoskv.Default().WithPrefix(entitykey.HintsOf(counterKind)).Scan(ctx) {
			if err != nil {
				return fmt.Errorf("cannot wait until the index has %d hints: %w", want, err)
			}
			n++
		}
		if n == want {
			return nil
		}
	}
}

// An alarmBatch describes new sleeping entities with alarms.
type alarmBatch struct {
	IDs idRange
	// First is the time of the first alarm, and Interval the time between two.
	First    time.Time
	Interval time.Duration
}

// put writes the hint and the record that each entity would leave, which is much faster than
// starting it.
func (b alarmBatch) put(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 5*patience)
	defer cancel()
	state, err := term.Encode(0)
	if err != nil {
		return err
	}
	return fill(b.IDs.To-b.IDs.From, func(i int) error {
		id, at := entityID(b.IDs.From+i), b.First.Add(time.Duration(i)*b.Interval).UnixMilli()
		alarm := entitykey.Alarm{At: at, Wake: at, Token: 1}
		record := entitykey.Content{State: state, Meta: entitykey.Meta{Alarm: alarm}}
		// The record comes first, because a host deletes a due hint that has none.
		_, err := paxoskv.Put(ctx, entitykey.RecordKey(counterKind, id), record.Value(entitykey.Idle), paxoskv.Mutable())
		if err == nil {
			_, err = paxoskv.Put(ctx, alarm.Hint(id).Key(counterKind), entitykey.HintValue, paxoskv.Mutable())
		}
		return err
	})
}
