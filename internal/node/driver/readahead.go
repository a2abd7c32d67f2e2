package driver

import (
	"fmt"
	"runtime/debug"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Reading the stored writes and applying them take about the same time, so a start overlaps them.

const (
	// loadBatchBytes is the weight at which the reader passes on its writes.
	loadBatchBytes = 128 << 10
	// loadBatches is the number of batches in memory.
	loadBatches = 4
)

// readAhead is load(apply), but runs load on another goroutine. A panic of either is one of the
// caller, and load has ended by then.
func readAhead(load func(func(paxos.Write)) error, apply func(paxos.Write)) (err error) {
	full, empty := make(chan []paxos.Write, loadBatches), make(chan []paxos.Write, loadBatches)
	for range loadBatches {
		empty <- nil
	}
	var panicked string
	go func() {
		defer close(full)
		defer func() {
			if r := recover(); r != nil {
				panicked = fmt.Sprintf("%v\n%s", r, debug.Stack())
			}
		}()
		err = readBatches(load, empty, full)
	}()
	defer func() {
		close(empty)
		for range full { // only after a panic of apply
		}
	}()
	for batch := range full {
		for i := range batch {
			apply(batch[i])
		}
		clear(batch)
		empty <- batch[:0]
	}
	if panicked != "" {
		panic(panicked)
	}
	return err
}

// readBatches fills the batches from empty with the writes of load, and sends them to full.
func readBatches(load func(func(paxos.Write)) error, empty <-chan []paxos.Write, full chan<- []paxos.Write) error {
	batch, bytes := <-empty, 0
	err := load(func(w paxos.Write) {
		batch = append(batch, w)
		bytes += w.Record.Weight()
		if bytes >= loadBatchBytes {
			full <- batch
			batch, bytes = <-empty, 0
		}
	})
	full <- batch
	return err
}
