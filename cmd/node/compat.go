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

var errWhole = errors.New("all keys are there")

// watched tells the keys of nodes of earlier releases, which know no pages: all at once, when a
// watch of all keys is complete. If nothing comes for as long as the timeout, there is no quorum.
func (a *asking) watched(ctx context.Context, tell func([]entry) error) error {
	watching, stop := context.WithCancel(ctx)
	defer stop()
	silence := time.AfterFunc(a.timeout, stop)
	held := make(map[string]entry)
	take := func(event any) error {
		silence.Reset(a.timeout)
		t, _ := event.(etf.Tuple)
		switch {
		case event == etf.Atom("current"):
			return errWhole
		case event == etf.Atom("missed"):
			clear(held)
		case len(t) > 1:
			key, err := term.Key(t[1])
			if err != nil {
				return err
			}
			delete(held, string(key))
			if t[0] == etf.Atom("chosen") && len(t) == 5 {
				held[string(key)] = entry{erlang{t[1]}, erlang{t[3]}, revOf(t[2]), tiesOf(t[4]), nil}
			}
		}
		return nil
	}
	for watching.Err() == nil {
		if err := a.watch(watching, nil, take); errors.Is(err, errWhole) {
			return tell(slices.Collect(maps.Values(held)))
		} else if err != nil {
			return err
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return outcomes["no_quorum"]
}
