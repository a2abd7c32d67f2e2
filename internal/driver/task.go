package driver

import (
	"slices"
	"sync"

	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// task is what somebody who drives the node of the protocol does: inputs, and everything that
// follows from them on this node.
type task struct {
	store  *Driver
	inputs []input
	out    paxos.Output
	// at is the time of the step, and next in how many milliseconds the node needs it again.
	at, next int64
	// results are for callers, and ends are other functions to call, when no lock is held.
	results []callEnd
	ends    []func()
}

// callEnd is a result or, if there is a reason, why the call was given up.
type callEnd struct {
	call   *call
	result paxos.Result
	reason error
}

var tasks = sync.Pool{New: func() any { return new(task) }}

// finish tells this node what has happened, and gives callers their results.
func (t *task) finish() {
	t.take()
	for _, e := range t.results {
		if e.reason != nil {
			e.reason = t.store.account(e.call, e.reason)
		}
		e.call.end(e.result, e.reason)
	}
	for _, end := range t.ends {
		end()
	}
	*t = task{store: t.store, inputs: containers.Recycle(t.inputs), results: containers.Recycle(t.results), out: t.out}
}

// calls says that finish calls something that may take its time. To wake a caller takes none.
func (t *task) calls() bool {
	return len(t.ends)+len(t.out.Notes)+len(t.out.Losses)+len(t.out.Resized) > 0 || t.out.Adopted != nil
}

// take passes the output of a step to the rest of the store.
func (t *task) take() {
	s, out := t.store, &t.out
	for _, n := range out.Notes {
		if n.Warn {
			s.Logger().Error(n.Text)
		} else {
			s.Logger().Info(n.Text)
		}
	}
	if out.Adopted != nil {
		s.listener.Adopted()
		t.ends = append(t.ends, s.refresh, s.NotifyChange) // who has a seat may be all that is new
	}
	if len(out.Learned) > 0 {
		s.listener.Learned(out.Learned)
	}
	for _, l := range out.Losses {
		l.Notify(l.Erased)
	}
	if len(out.Reads) > 0 {
		go t.store.readWatched(slices.Clone(out.Reads))
	}
	for _, r := range out.Resized {
		t.ends = append(t.ends, s.refresh, func() { s.resized(r) }) // whoever asked then sees the quorum
	}
	out.Reset()
}
