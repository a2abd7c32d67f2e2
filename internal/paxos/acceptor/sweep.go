package acceptor

import (
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// maxTiesPerSweep is about how many ties a Sweep checks.
	maxTiesPerSweep = 3_000
	// maxMonitorsPerSweep is how many processes a Sweep has observed that were left to other members
	// so far: see ties.leaves.
	maxMonitorsPerSweep = 100
	// maxSortedKeys is how many keys are erased in their order. Of more, nobody can tell.
	maxSortedKeys = 1_000
)

// Sweep finds the entries that are down as far as this node knows, for Down. Call
// it after a change of connections, and periodically to repair what was lost. It checks
// only some of the ties and continues where the last one stopped, so that this node is
// soon ready for other work. more says that some are left; if none are, the next Sweep
// starts again from the beginning.
func (a *Acceptor) Sweep(now int64, out *paxos.Output) (more bool) {
	g := &a.ties
	erasable, delegated := make(map[paxos.Tie]*watched), make(map[paxos.Tie]*watched)
	var keys []paxos.Tie
	disconnected := make(map[string]struct{})
	for checked := 0; g.swept < tieParts && checked < maxTiesPerSweep; g.swept++ {
		part := g.watched.parts[g.swept].Items
		checked += len(part)
		for d, w := range part {
			if _, up := g.nodes[d.Node]; d.Node != "" && !up && !w.gone && (w.monitored || d.Kind == paxos.TieNode) {
				disconnected[d.Node] = struct{}{}
			}
			switch {
			case w.gone || g.mayBeErasable(now, d):
				erasable[d] = w
				continue
			case d.Kind == paxos.TieTime: // perhaps it seemed to have passed, because a clock had jumped
				g.watched.deadlines.Add(w)
			case d.Kind == paxos.TieKey:
				if w.round != g.keys.round && a.Holds(paxos.Key(d.Subject), d.Rev) == nil {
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
	out.Away = append(out.Away, slices.Sorted(maps.Keys(disconnected))...)
	slices.SortFunc(keys, paxos.Tie.Compare)
	for _, d := range keys {
		g.keys.lookUp(d, g.watched.get(d))
	}
	for _, d := range slices.SortedFunc(maps.Keys(erasable), paxos.Tie.Compare) {
		a.requestErasure(d, erasable[d])
	}
	if g.swept < tieParts {
		return true
	}
	g.swept = 0
	g.keys.endSweep()
	return false
}

// requestErasure asks for the erasure of all entries that are tied to something.
func (a *Acceptor) requestErasure(d paxos.Tie, w *watched) {
	if w.erasing {
		return
	}
	w.erasing = true
	a.pendingErasures = append(a.pendingErasures, Erasure{Tie: d, Gone: w.gone, Keys: w.sorted(), of: w})
}

// Erasure asks the node to erase all entries with a tie that is down. Each is looked up when
// its turn comes. Call End when all have had theirs.
type Erasure struct {
	Tie paxos.Tie
	// Gone says that the tie is gone for good, and not only suspected.
	Gone bool
	Keys []paxos.Key
	of   *watched
}

// TakeErasures returns what was found down since the last call, to be erased.
func (a *Acceptor) TakeErasures() []Erasure {
	es := a.pendingErasures
	a.pendingErasures = nil
	return es
}

// Survived says whether entries have outlived a suspicion of the tie, as other members did not share it. So it is
// worth to ask them before the next attempt.
func (e *Erasure) Survived() bool { return e.of.survived }

// RefreshKeys lists the keys once more, for a second look.
func (e *Erasure) RefreshKeys() { e.Keys = e.of.sorted() }

// End ends a look at the entries, and returns whether it was the last. There is a second one if some are left to
// other nodes, or if the members may not have lost the connection at the same moment.
func (e *Erasure) End(second bool, left int) (last bool) {
	w := e.of
	if last = second || w.keys.empty() || left == 0 && (e.Gone || w.survived); last {
		w.erasing = false // the next Sweep may find the tie again
	} else {
		w.survived = !e.Gone
	}
	return last
}

// sorted returns the keys, in their order unless there are very many.
func (w *watched) sorted() []paxos.Key {
	keys := w.keys.all()
	if len(keys) <= maxSortedKeys {
		slices.Sort(keys)
	}
	return keys
}

// StartMonitor has a process observed from now on that was left to another member so far.
func (a *Acceptor) StartMonitor(d paxos.Tie, out *paxos.Output) {
	if w := a.ties.watched.get(d); w != nil && !w.monitored {
		w.startMonitor(d, out)
	}
}

// tombstones are the records that hold one, in any order. A record knows its place among them, because
// each erasure comes and goes here on every member.
type tombstones struct{ all []tombstone }

type tombstone struct {
	of *record
	// since is the sweep after which the record began to hold it.
	since uint32
}

func (s *tombstones) add(r *record, sweep uint32) {
	if r.tombstone == 0 {
		s.all = append(s.all, tombstone{of: r})
		r.tombstone = uint32(len(s.all))
	}
	s.all[r.tombstone-1].since = sweep
}

func (s *tombstones) remove(r *record) {
	last := len(s.all) - 1
	s.all[r.tombstone-1] = s.all[last]
	s.all[last].of.tombstone = r.tombstone
	s.all[last], r.tombstone = tombstone{}, 0
	if s.all = s.all[:last]; containers.Sparse(last, cap(s.all)) {
		s.all = slices.Clone(s.all)
	}
}

// Tombstones lists up to most keys that have held a tombstone for more than a sweep. Most of the
// others are collected soon by the node that erased them.
func (a *Acceptor) Tombstones(limit int) []paxos.Key {
	var keys []paxos.Key
	all := a.tombstones.all
	for i := range min(len(all), 4*limit) {
		t := all[(int(a.sweeps)*limit+i)%len(all)] // each sweep begins elsewhere: some may have to stay
		if a.sweeps-t.since > 1 {
			keys = append(keys, t.of.key)
		}
		if len(keys) == limit {
			break
		}
	}
	slices.Sort(keys)
	return keys
}

// HoldsTombstone says whether this member holds a tombstone for a key.
func (a *Acceptor) HoldsTombstone(key paxos.Key) bool {
	r := a.read(key)
	return r != nil && r.tombstone != 0
}

// NextSweep begins another sweep of the tombstones: see Tombstones.
func (a *Acceptor) NextSweep() { a.sweeps++ }
