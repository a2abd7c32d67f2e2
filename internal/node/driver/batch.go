package driver

import (
	"slices"
	"sync"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A batch is one pass of the combiner: the inputs that it took from the queue, and their effects on
// this node.
type batch struct {
	driver *Driver
	inputs []input
	out    paxos.Output
	// at is the time of the current step. next is the delay until the state machine needs a tick,
	// in milliseconds.
	at, next int64
	// completions and callbacks are deferred until no lock is held.
	completions []completion
	callbacks   []func()
}

// A completion is the result of a call or, if reason is set, why the call was rejected or canceled.
type completion struct {
	call   *call
	result paxos.Result
	reason error
}

var batchPool = sync.Pool{New: func() any { return new(batch) }}

// finish dispatches the outputs, completes the calls, runs the callbacks and resets the batch.
func (b *batch) finish() {
	b.dispatch()
	for _, e := range b.completions {
		if e.reason != nil {
			e.reason = b.driver.callError(e.call, e.reason)
		}
		e.call.complete(e.result, e.reason)
	}
	for _, end := range b.callbacks {
		end()
	}
	*b = batch{driver: b.driver, inputs: containers.Recycle(b.inputs), completions: containers.Recycle(b.completions), out: b.out}
}

// hasCallbacks reports whether finish calls something that may block. Waking a caller does not.
func (b *batch) hasCallbacks() bool {
	return len(b.callbacks)+len(b.out.Notes)+len(b.out.Losses)+len(b.out.Resized) > 0 || b.out.Adopted != nil
}

// dispatch passes the state machine's outputs to the log, the listener, holders and the callers of
// Resize.
func (b *batch) dispatch() {
	d, out := b.driver, &b.out
	for _, n := range out.Notes {
		if n.Warn {
			d.Logger().Error(n.Text)
		} else {
			d.Logger().Info(n.Text)
		}
	}
	if out.Adopted != nil {
		d.listener.Adopted()
		b.callbacks = append(b.callbacks, d.refresh, d.NotifyChange) // refresh does not notify if only the members changed
	}
	if len(out.Learned) > 0 {
		d.listener.Learned(out.Learned)
	}
	for _, ref := range out.Unshared {
		d.listener.Unshared(ref)
	}
	for _, l := range out.Losses {
		l.Client.(*Reliance).onLoss(l.Erased)
	}
	for _, r := range out.ValueReads {
		go d.readValues(r)
	}
	if len(out.Reads) > 0 {
		go b.driver.startWatchReads(slices.Clone(out.Reads))
	}
	for _, r := range out.Resized {
		b.callbacks = append(b.callbacks, d.refresh, func() { d.onResized(r) }) // refresh first, so that the caller sees the new quorum
	}
	out.Reset()
}
