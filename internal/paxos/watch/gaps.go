package watch

import (
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// possibleGap is recorded for an entry that names no predecessor because the predecessor's
// tombstone was collected. The predecessor was either the last reported entry, from, or a skipped
// entry between from and to. The inventories of a quorum decide which.
type possibleGap struct {
	from, to paxos.Rev
	// round is the poll round whose completion rules out the gap.
	round uint64
}

// suspectGap reports whether an entry between two revs must count as skipped. If that is undecided,
// it records a possible gap.
func (f *feed) suspectGap(key paxos.Key, from, to paxos.Rev) bool {
	if f.lacksHistoryOf(key) || f.pending[key].between(from, to) {
		return true
	}
	f.gaps[key] = append(f.gaps[key], possibleGap{from, to, f.round + 1})
	return false
}

// confirmGap reports a gap if a member has accepted a live entry within a possible gap of its key.
func (f *feed) confirmGap(h paxos.HeldRev) {
	for _, d := range f.gaps[h.Key] {
		if h.Tombstone || !d.from.Less(h.Rev) || !h.Rev.Less(d.to) {
			continue
		}
		f.reportGap(h.Key)
		return
	}
}

// reportGap publishes Missed for a key, followed by its current state.
func (f *feed) reportGap(key paxos.Key) {
	delete(f.gaps, key)
	e := Event{Kind: Erased, Key: key}
	if k, _ := f.lookup(key); k.live() {
		e.Kind, e.Rev, e.Entry = Chosen, k.rev(), f.values.complete(key, k.entry)
	} else {
		e.Rev = k.rev()
	}
	f.publish(key, true, e)
}

// onHistoryLost records that a member cannot report its earlier changes. All possible gaps then
// count as real, including those that arise before the feed has caught up.
func (f *feed) onHistoryLost() {
	f.sentinel.await(f)
	for _, key := range slices.Sorted(maps.Keys(f.gaps)) { // outputs must not depend on the order of a map
		f.reportGap(key)
	}
}

// lacksHistory reports whether the feed has not caught up since a member lost its change history.
func (f *feed) lacksHistory() bool {
	_, waits := f.awaiting.subscribers[f.sentinel]
	return waits
}

// lacksHistoryOf reports whether the feed lacks history now, or did when the pending refresh of a
// key was requested.
func (f *feed) lacksHistoryOf(key paxos.Key) bool {
	p := f.pending[key]
	return f.lacksHistory() || p != nil && p.lackedHistory
}

// dismissGaps drops the possible gaps that a completed round did not confirm.
func (f *feed) dismissGaps(round uint64) {
	if round == f.settled {
		return
	}
	f.settled = round
	for key, ds := range f.gaps {
		if ds[len(ds)-1].round <= round {
			delete(f.gaps, key)
		}
	}
}
