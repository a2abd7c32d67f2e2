package driver

import (
	"slices"
	"sync"

	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// batch is what somebody who drives the node of the protocol does: inputs, and everything that
// follows from them on this node.
type batch struct {
	driver *Driver
	inputs []input
	out    paxos.Output
	// at is the time of the step, and next in how many milliseconds the node needs it again.
	at, next int64
	// completions are for callers, and ends are other functions to call, when no lock is held.
	completions []completion
	callbacks   []func()
}

// completion is a result or, if there is a reason, why the call was given up.
type completion struct {
	call   *call
	result paxos.Result
	reason error
}

var batchPool = sync.Pool{New: func() any { return new(batch) }}

// finish tells this node what has happened, and gives callers their results.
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

// hasCallbacks says that finish calls something that may take its time. To wake a caller takes none.
func (b *batch) hasCallbacks() bool {
	return len(b.callbacks)+len(b.out.Notes)+len(b.out.Losses)+len(b.out.Resized) > 0 || b.out.Adopted != nil
}

// dispatch passes the output of a step to the rest of the store.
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
		b.callbacks = append(b.callbacks, d.refresh, d.NotifyChange) // who has a seat may be all that is new
	}
	if len(out.Learned) > 0 {
		d.listener.Learned(out.Learned)
	}
	for _, l := range out.Losses {
		l.Notify(l.Erased)
	}
	if len(out.Reads) > 0 {
		go b.driver.startWatchReads(slices.Clone(out.Reads))
	}
	for _, r := range out.Resized {
		b.callbacks = append(b.callbacks, d.refresh, func() { d.onResized(r) }) // whoever asked then sees the quorum
	}
	out.Reset()
}
