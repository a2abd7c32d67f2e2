package store

import (
	"slices"
	"strings"
	"sync"

	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// task is what somebody who drives the node of the protocol does: inputs, and everything that
// follows from them on this node.
type task struct {
	store  *Store
	inputs []input
	out    paxos.Output
	// at is the time of the step, and next in how many milliseconds the node needs it again.
	at, next int64
	// results are for callers, and ends are other functions to call, when no lock is held.
	results []callEnd
	ends    []func()
	// bucket is that of the last key that was learned, and probably of the next.
	bucket *Bucket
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
		s.catchUp()
		t.ends = append(t.ends, s.refresh, s.noteChange) // who has a seat may be all that is new
	}
	for _, l := range out.Learned {
		t.learn(l)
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

// catchUp gives every bucket the current configuration. A tick calls it again, because
// two tasks may overtake each other.
func (s *Store) catchUp() {
	var cfg *paxos.Config
	s.View(func(v machine.View) { cfg = v.Config() })
	if cfg == nil || cfg.Epoch == 0 {
		return
	}
	s.own.learned.enter(cfg.Cluster)
	for _, b := range s.Buckets() {
		b.enter(cfg.Cluster)
	}
}

// learn keeps an entry that is known to be chosen for reads from memory.
func (t *task) learn(l paxos.Learned) {
	b := t.bucket
	if b == nil || !strings.HasPrefix(string(l.Key), b.prefix) {
		if b = t.store.BucketOf(l.Key); b == nil {
			return
		}
		t.bucket = b
	}
	if b != t.store.own {
		t.store.remember(b, l)
	}
	if l.Final {
		b.learned.drop(l)
		return
	}
	if b.learned.keep(l) && l.Entry.Tombstone && !l.Entry.IsVoid() && !l.Collected {
		t.store.Stats.Erased.Add(1)
	}
}
