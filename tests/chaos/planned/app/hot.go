package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/chaos/planned"
	"github.com/paxoskv/paxoskv/tests/support/batching"
)

const (
	// hotClients send rounds of hotCalls concurrent calls without a pause, so that the hot entity
	// always has calls queued.
	hotClients, hotCalls = 2, 8
	// hotWork is how long one handler of each round takes, which limits the load on the machine.
	hotWork = 80 * time.Millisecond
	// These replace hotCalls and hotWork while the machine is overloaded. A pause would leave the
	// entity without queued calls, and a shared save shows only after four quick ones.
	overloadCalls, overloadWork = 5, 280 * time.Millisecond
)

// hotRound returns the requests of a round.
func hotRound() []batching.Request {
	calls, work := hotCalls, hotWork
	if planned.IsOverloaded(*runDir) {
		calls, work = overloadCalls, overloadWork
	}
	requests := make([]batching.Request, calls)
	requests[0].Work = work
	return requests
}

// callHotEntity makes a round of calls. It returns a refusal only if no call has failed.
func (c *clients) callHotEntity(ctx context.Context) error {
	id, err := os.ReadFile(filepath.Join(*runDir, planned.HotFile))
	if err != nil {
		return err
	}
	random := rand.New(rand.NewPCG(rand.Uint64(), 0))
	requests := hotRound()
	errs := make([]error, len(requests))
	var calls sync.WaitGroup
	for i, request := range requests {
		method := batching.DrawMethod(random)
		calls.Go(func() { errs[i] = c.callAndRecord(ctx, string(id), method, request) })
	}
	calls.Wait()
	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil && !isRefusal(err) }); i >= 0 {
		return errs[i]
	}
	return errors.Join(errs...)
}

func (c *clients) callAndRecord(ctx context.Context, id string, method batching.Method, request batching.Request) error {
	call := newSender().name
	journal.Add(planned.Called, id, 0, call)
	receipt, err := batching.Call(ctx, c.node, id, method, request)
	result := planned.Unapplied
	switch {
	case err == nil && method == batching.Read:
		result = planned.Confirmed
	case err == nil:
		result = planned.Added
	case errors.Is(err, batching.ErrUndone):
		result, err = planned.Undone, nil
	case errors.Is(err, paxoskv.ErrIndeterminate) && method == batching.Add:
		result = planned.Indeterminate
	}
	journal.Add(result, id, receipt.Count, call+" "+string(receipt.Node))
	if receipt.SawSharedSave {
		journal.Note(planned.Shared, id)
	}
	return err
}
