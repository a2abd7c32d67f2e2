package ties

import (
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// maxTiesPerSweep is the approximate maximum number of ties that one call of Sweep checks.
	maxTiesPerSweep = 3_000
	// maxMonitorsPerSweep is the maximum number of delegated processes that one call of Sweep
	// starts to monitor: see Tracker.delegatesMonitor.
	maxMonitorsPerSweep = 100
	// maxSortedKeys is the maximum number of keys of one tie that are erased in sorted order.
	// Larger sets are not worth sorting.
	maxSortedKeys = 1_000
)

// Sweep requests the erasure of entries with a tie that this node considers gone or suspect: see
// TakeErasures. Call it after connections change, and periodically to recover from lost messages.
// To keep steps short, each call checks a bounded number of ties, continuing where the previous
// call stopped. more reports that ties remain; otherwise the next call starts a new pass.
func (t *Tracker) Sweep(now int64, entries Entries, out *paxos.Output) (more bool) {
	erasable, delegated := make(map[paxos.Tie]*watched), make(map[paxos.Tie]*watched)
	var keys []paxos.Tie
	disconnected := make(map[string]struct{})
	for checked := 0; t.swept < tieParts && checked < maxTiesPerSweep; t.swept++ {
		for d, w := range t.watched.in(t.swept, t.swept+1) {
			checked++
			if _, up := t.nodes[d.Node]; d.Node != "" && !up && !w.gone && (w.monitored || d.Kind == paxos.TieNode) {
				disconnected[d.Node] = struct{}{}
			}
			switch {
			case w.gone || t.mayBeErasable(now, d):
				erasable[d] = w
				continue
			case d.Kind == paxos.TieTime: // a clock jump may have removed it from the heap too early
				t.watched.deadlines.Add(w)
			case d.Kind == paxos.TieKey:
				if w.round != t.keys.round && !entries.Entry(paxos.Key(d.Subject)).Covers(d.Rev) {
					keys = append(keys, d)
				}
			case d.Kind == paxos.TiePID && !w.monitored && w.swept && len(delegated) < maxMonitorsPerSweep:
				delegated[d] = w
			}
			w.swept, w.survived = true, false
		}
	}
	for _, d := range slices.SortedFunc(maps.Keys(delegated), paxos.Tie.Compare) {
		delegated[d].startMonitor(d, out)
	}
	out.Disconnected = append(out.Disconnected, slices.Sorted(maps.Keys(disconnected))...)
	slices.SortFunc(keys, paxos.Tie.Compare)
	for _, d := range keys {
		t.keys.lookUp(d, t.watched.get(d))
	}
	for _, d := range slices.SortedFunc(maps.Keys(erasable), paxos.Tie.Compare) {
		t.requestErasure(d, erasable[d])
	}
	if t.swept < tieParts {
		return true
	}
	t.swept = 0
	t.keys.endSweep()
	return false
}

// RestartSweep makes the next call of Sweep start a new pass.
func (t *Tracker) RestartSweep() { t.swept = 0 }

// requestErasure queues an Erasure for the entries tied to d, unless one is in progress.
func (t *Tracker) requestErasure(d paxos.Tie, w *watched) {
	if w.erasing {
		return
	}
	w.erasing = true
	t.pendingErasures = append(t.pendingErasures, Erasure{Tie: d, Gone: w.gone, Keys: w.sorted(), of: w})
}

// Erasure asks the node to erase all entries with a tie that is gone or suspect. The node looks up
// the keys one at a time, and calls End after the last.
type Erasure struct {
	Tie paxos.Tie
	// Gone is set if the tie is gone rather than suspected.
	Gone bool
	Keys []paxos.Key
	of   *watched
}

// TakeErasures returns and clears the erasures requested since the last call.
func (t *Tracker) TakeErasures() []Erasure {
	es := t.pendingErasures
	t.pendingErasures = nil
	return es
}

// Survived reports whether entries survived an earlier suspicion of the tie, because other members
// did not share it. The next attempt should then query them before it starts a round.
func (e *Erasure) Survived() bool { return e.of.survived }

// RefreshKeys reloads Keys for a second pass.
func (e *Erasure) RefreshKeys() { e.Keys = e.of.sorted() }

// End ends a pass over the keys, and reports whether it was the last. A first pass is followed by a
// second if left keys were delegated to other nodes, or if the other members may lose the
// connection slightly later.
func (e *Erasure) End(second bool, left int) (last bool) {
	w := e.of
	if last = second || w.keys.empty() || left == 0 && (e.Gone || w.survived); last {
		w.erasing = false // the next Sweep may find the tie again
	} else {
		w.survived = !e.Gone
	}
	return last
}

// sorted returns the keys of the tie, sorted if there are at most maxSortedKeys.
func (w *watched) sorted() []paxos.Key {
	keys := w.keys.all()
	if len(keys) <= maxSortedKeys {
		slices.Sort(keys)
	}
	return keys
}

// StartMonitor starts to monitor a tied process whose monitoring was delegated to another member.
func (t *Tracker) StartMonitor(d paxos.Tie, out *paxos.Output) {
	if w := t.watched.get(d); w != nil && !w.monitored {
		w.startMonitor(d, out)
	}
}
