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

// doubt records a doubt, and says whether it is already certain that an entry between two
// revs was left out.
func (f *Feed) doubt(key paxos.Key, from, to paxos.Rev) bool {
	if f.blindTo(key) || f.pending[key].between(from, to) {
		return true
	}
	f.doubts[key] = append(f.doubts[key], possibleGap{from, to, f.round + 1})
	return false
}

// confirm takes what a member accepted. If that confirms a doubt, it reports that events
// were missed.
func (f *Feed) confirm(h paxos.HeldRev) {
	for _, d := range f.doubts[h.Key] {
		if h.Tombstone || !d.from.Less(h.Rev) || !h.Rev.Less(d.to) {
			continue
		}
		f.leftOut(h.Key)
		return
	}
}

// leftOut reports that an entry of a key was left out, and the state of the key.
func (f *Feed) leftOut(key paxos.Key) {
	delete(f.doubts, key)
	e := Event{Kind: Erased, Key: key}
	if k, _ := f.look(key); k.live() {
		e.Kind, e.Rev, e.Entry = Chosen, k.rev(), k.entry
	} else {
		e.Rev = k.rev()
	}
	f.tell(key, true, e)
}

// unread records that a member cannot report what it accepted up to now. Doubts that
// exist, or that arise before all that was chosen by now is known, then count as
// confirmed.
func (f *Feed) unread() {
	f.eyes.await(f)
	for key := range f.doubts {
		f.leftOut(key)
	}
}

// blind says whether the feed may have missed what was accepted since a key was reported.
func (f *Feed) blind() bool {
	_, waits := f.awaiting.subscribers[f.eyes]
	return waits
}

// blindTo says whether it is, or was when there was news of a key that is being read.
func (f *Feed) blindTo(key paxos.Key) bool {
	p := f.pending[key]
	return f.blind() || p != nil && p.blind
}

// settle drops the doubts that a complete round did not confirm.
func (f *Feed) settle(round uint64) {
	if round == f.settled {
		return
	}
	f.settled = round
	for key, ds := range f.doubts {
		if ds[len(ds)-1].round <= round {
			delete(f.doubts, key)
		}
	}
}
