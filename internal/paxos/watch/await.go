package watch

import (
	"maps"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// awaiting has the subscribers that wait for Current. They wait first for a poll round that started
// after they were added, then for the refreshes that are pending when it completes, and last for
// the check of the bucket's generation.
type awaiting struct {
	subscribers map[*Subscriber]struct{}
	// minWanted is a lower bound of the rounds that the subscribers wait for. It avoids a scan of
	// all subscribers for each new one.
	minWanted uint64
	// round is the completed round whose refreshes are awaited, or 0. keys are those still pending.
	round uint64
	keys  map[paxos.Key]struct{}
	// checkedGeneration is set once the read of the generation was requested for that round.
	checkedGeneration bool
}

func (a *awaiting) add(s *Subscriber) {
	if a.subscribers == nil {
		a.subscribers = make(map[*Subscriber]struct{})
	}
	a.subscribers[s] = struct{}{}
	a.minWanted = min(a.minWanted, s.wantedRound)
}

func (a *awaiting) drop(s *Subscriber) { delete(a.subscribers, s) }

// advance dismisses the gaps that a completed poll round has ruled out. If a subscriber waits for
// that round, it starts to wait for the pending refreshes.
func (f *feed) advance() {
	a := &f.awaiting
	round := f.completedRound()
	f.dismissGaps(round)
	if a.round != 0 || len(a.subscribers) == 0 || round < a.minWanted {
		return
	}
	for s := range a.subscribers {
		if s.wantedRound <= round {
			f.reread(round)
			a.round, a.keys = round, make(map[paxos.Key]struct{}, len(f.pending))
			a.checkedGeneration = false
			for key := range maps.Keys(f.pending) {
				a.keys[key] = struct{}{}
			}
			f.releaseAwaiting()
			return
		}
	}
	a.minWanted = round + 1
}

// reread refreshes keys for the subscribers that wait for a round, because an entry may have been
// chosen unnoticed since the last get. For a subscriber to one key it refreshes that key. For a
// wide subscriber it refreshes every key for which a member stores an unreported rev.
func (f *feed) reread(round uint64) {
	var latest uint64
	for s := range f.awaiting.subscribers {
		if s.wantedRound > round || s == f.sentinel {
			continue
		}
		latest = max(latest, s.since)
		if !s.wide {
			f.refreshAfter(s.since, s.key)
			if p := f.pending[s.key]; p.serial == 0 {
				p.forced = true // a queued get would be skipped for a learned entry, which may have been emptied
			}
		}
	}
	if len(f.wide) == 0 {
		return
	}
	for _, r := range f.readers {
		for key := range r.unreported {
			f.refreshAfter(latest, key)
		}
	}
}

// refreshAfter ensures that a key is read by a get with a serial above the given one.
func (f *feed) refreshAfter(serial uint64, key paxos.Key) {
	if p := f.pending[key]; p == nil || p.serial != 0 && p.serial <= serial {
		f.refresh(key).forced = true
	}
}

// dropReportedHints forgets the members' unreported revs of a key that have now been reported.
func (f *feed) dropReportedHints(key paxos.Key) {
	k, _ := f.lookup(key)
	for _, r := range f.readers {
		if rev, holds := r.unreported[key]; holds && !k.rev().Less(rev) {
			delete(r.unreported, key)
		}
	}
}

// onRefreshDone records that a key was refreshed, which may release waiting subscribers.
func (f *feed) onRefreshDone(key paxos.Key) {
	f.dropReportedHints(key)
	if a := &f.awaiting; a.round != 0 {
		delete(a.keys, key)
		f.releaseAwaiting()
	}
}

// releaseAwaiting starts the snapshot for the subscribers of the awaited round, once all its
// refreshes are done.
func (f *feed) releaseAwaiting() {
	a := &f.awaiting
	if len(a.keys) > 0 {
		return
	}
	checking := f.checkGeneration()
	if checking {
		return
	}
	f.listed = f.listed || len(f.wide) > 0
	for s := range a.subscribers {
		if s.wantedRound <= a.round {
			a.drop(s)
			s.beginSnapshot()
		}
	}
	a.round, a.keys = 0, nil
	f.advance()
}
