package main

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

var errSnapshotComplete = errors.New("all keys are there")

// listByWatch tells the keys of nodes of earlier releases, which know no pages: all at once, when a
// watch of all keys is complete. If nothing comes for as long as the timeout, there is no quorum.
func (a *remoteCommand) listByWatch(ctx context.Context, yield func([]entry) error) error {
	watching, stop := context.WithCancel(ctx)
	defer stop()
	idle := time.AfterFunc(a.timeout, stop)
	live := make(map[string]entry)
	apply := func(event any) error {
		idle.Reset(a.timeout)
		t, _ := event.(etf.Tuple)
		switch {
		case event == etf.Atom("current"):
			return errSnapshotComplete
		case event == etf.Atom("missed"):
			clear(live)
		case len(t) > 1:
			key, err := term.Key(t[1])
			if err != nil {
				return err
			}
			delete(live, string(key))
			if t[0] == etf.Atom("chosen") && len(t) == 5 {
				live[string(key)] = entry{termCell{t[1]}, termCell{t[3]}, revOf(t[2]), tiesOf(t[4]), nil}
			}
		}
		return nil
	}
	for watching.Err() == nil {
		if err := a.watch(watching, nil, apply); errors.Is(err, errSnapshotComplete) {
			return yield(slices.Collect(maps.Values(live)))
		} else if err != nil {
			return err
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return outcomes["no_quorum"]
}
