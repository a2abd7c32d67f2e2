//go:build linux

package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/tests/support/batching"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// The Go hosts of the counters also host the counters of package batching, which get bursts of
// concurrent calls. The field Then of such a call is its method.

const (
	// burstCalls is the number of calls in a burst, which go to one entity from random nodes.
	burstCalls = 12
	// hotBatchers entities get all bursts. One of them is replaced after batcherCalls calls, which
	// keeps the states small.
	hotBatchers, batcherCalls = 2, 400
)

// batches is the workload of the batching kind.
type batches struct {
	*workload
	callLog
}

func (w *world) loadBatches() {
	w.t.Cleanup(w.batches.unload)
	w.batches.every(130, 150*time.Millisecond, func(r *rand.Rand) { w.beginBurst(r, &w.batches.clients) })
}

func (w *world) beginBurst(r *rand.Rand, calls *sync.WaitGroup) {
	id := fmt.Sprint("batcher", w.batches.count()/batcherCalls+r.IntN(hotBatchers))
	work := 20 * time.Millisecond // the others queue behind the first call
	for range burstCalls {
		if n, _ := w.anyNode(r); n != nil {
			method := batching.DrawMethod(r)
			if method == batching.Read && w.counters.drawsUnsaved {
				method = drawUnsaved(r)
			}
			i := w.batches.begin(n.Name, id, method, 200*time.Millisecond<<r.IntN(6))
			i.Work, work = work, 0
			calls.Go(func() { w.callInGo(n, "CallBatchingCounter", i) })
		}
	}
}

// finishBatches checks the entities, and returns the findings. The callers must have stopped, and
// all faults must be over.
func (w *world) finishBatches() (findings []string) {
	b, r := w.batches, rand.New(rand.NewPCG(w.o.seed, 131))
	scheduled := tallyBatches(b.calls)
	isComplete := expect.Within(expect.Timeout, func() bool { // a schedule may leave little time for work
		var calls sync.WaitGroup
		w.beginBurst(r, &calls)
		calls.Wait()
		return tallyBatches(b.calls).isComplete()
	})
	for id, calls := range groupByID(b.calls) {
		last := w.readBatcher(id)
		if last.outcome != found {
			return append(findings, fmt.Sprint("an entity does not serve after the last fault: ", last))
		}
		if finding := checkCounter(calls, last.receipt.Numbers); finding != "" {
			findings = append(findings, finding)
		}
	}
	if !isComplete {
		findings = append(findings, fmt.Sprintf("the batching entities did too little work: %+v", tallyBatches(b.calls)))
	}
	w.t.Logf("calls of batching entities until the recovery: %+v", scheduled)
	return findings
}

// readBatcher repeats a read until it succeeds, and returns the last call.
func (w *world) readBatcher(id string) (last *increment) {
	n := w.hosts[0].node
	expect.Within(expect.Timeout, func() bool {
		last = w.batches.begin(n.Name, id, batching.Read, 5*time.Second)
		w.callInGo(n, "CallBatchingCounter", last)
		return last.outcome == found
	})
	return last
}

// batchTally counts the calls of the batching kind by their results. sawSharedSave is a part of
// added.
type batchTally struct{ added, sawSharedSave, undone, read, refused, indeterminate int }

func tallyBatches(calls []*increment) (t batchTally) {
	for _, i := range calls {
		switch {
		case errors.Is(i.err, batching.ErrUndone):
			t.undone++
		case i.outcome == refused:
			t.refused++
		case i.outcome != found:
			t.indeterminate++
		case i.isRead():
			t.read++
		default:
			t.added++
		}
		if i.receipt.SawSharedSave {
			t.sawSharedSave++
		}
	}
	return t
}

func (t batchTally) isComplete() bool { return min(t.sawSharedSave, t.undone, t.read) >= minWork }
