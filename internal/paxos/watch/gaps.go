package watch

import "github.com/paxoskv/paxoskv/internal/paxos"

// possibleGap is about an entry that names none before it, because the tombstone of that one
// was collected. That was either the last entry that was reported, or another one in
// between. Once a quorum has reported what it had accepted by then, it is certain which.
type possibleGap struct {
	from, to paxos.Rev
	// round has to be complete for that.
	round uint64
}

// suspectGap records a doubt, and says whether it is already certain that an entry between two
// revs was left out.
func (f *Feed) suspectGap(key paxos.Key, from, to paxos.Rev) bool {
	if f.lacksHistoryOf(key) || f.pending[key].between(from, to) {
		return true
	}
	f.gaps[key] = append(f.gaps[key], possibleGap{from, to, f.round + 1})
	return false
}

// confirmGap takes what a member accepted. If that confirms a doubt, it reports that events
// were missed.
func (f *Feed) confirmGap(h paxos.HeldRev) {
	for _, d := range f.gaps[h.Key] {
		if h.Tombstone || !d.from.Less(h.Rev) || !h.Rev.Less(d.to) {
			continue
		}
		f.reportGap(h.Key)
		return
	}
}

// reportGap reports that an entry of a key was left out, and the state of the key.
func (f *Feed) reportGap(key paxos.Key) {
	delete(f.gaps, key)
	e := Event{Kind: Erased, Key: key}
	if k, _ := f.lookup(key); k.live() {
		e.Kind, e.Rev, e.Entry = Chosen, k.rev(), k.entry
	} else {
		e.Rev = k.rev()
	}
	f.publish(key, true, e)
}

// onHistoryLost records that a member cannot report what it accepted up to now. Doubts that
// exist, or that arise before all that was chosen by now is known, then count as
// confirmed.
func (f *Feed) onHistoryLost() {
	f.sentinel.await(f)
	for key := range f.gaps {
		f.reportGap(key)
	}
}

// lacksHistory says whether the feed may have missed what was accepted since a key was reported.
func (f *Feed) lacksHistory() bool {
	_, waits := f.awaiting.subscribers[f.sentinel]
	return waits
}

// lacksHistoryOf says whether it is, or was when there was news of a key that is being read.
func (f *Feed) lacksHistoryOf(key paxos.Key) bool {
	p := f.pending[key]
	return f.lacksHistory() || p != nil && p.lackedHistory
}

// dismissGaps drops the doubts that a complete round did not confirm.
func (f *Feed) dismissGaps(round uint64) {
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
