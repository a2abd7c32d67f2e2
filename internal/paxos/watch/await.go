package watch

import (
	"maps"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// awaiting are the subscribers that wait to be current. First they wait for a round of
// polling that began after they were added, then for the keys that have to be refreshed
// by then.
type awaiting struct {
	subscribers map[*Subscriber]struct{}
	// minWanted is at most the lowest round that a subscriber waits for. It saves a scan of all
	// subscribers for each new one.
	minWanted uint64
	// round is the complete round for whose keys they wait, or 0.
	round uint64
	keys  map[paxos.Key]struct{}
}

func (a *awaiting) add(s *Subscriber) {
	if a.subscribers == nil {
		a.subscribers = make(map[*Subscriber]struct{})
	}
	a.subscribers[s] = struct{}{}
	a.minWanted = min(a.minWanted, s.wantedRound)
}

func (a *awaiting) drop(s *Subscriber) { delete(a.subscribers, s) }

// advance checks whether a round is complete that somebody waits for.
func (f *Feed) advance() {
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
			for key := range maps.Keys(f.pending) {
				a.keys[key] = struct{}{}
			}
			f.releaseAwaiting()
			return
		}
	}
	a.minWanted = round + 1
}

// reread reads keys again for those who wait for a round, because something may have been
// chosen unnoticed since the last read. For a watched key that is the key itself; for a
// watch of all keys it is everything that a member holds and that was not reported.
func (f *Feed) reread(round uint64) {
	var latest uint64
	for s := range f.awaiting.subscribers {
		if s.wantedRound > round || s == f.sentinel {
			continue
		}
		latest = max(latest, s.since)
		if !s.wide {
			f.refreshAfter(s.since, s.key)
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

// refreshAfter reads a key with a get that begins after the get with a serial.
func (f *Feed) refreshAfter(serial uint64, key paxos.Key) {
	if p := f.pending[key]; p == nil || p.serial != 0 && p.serial <= serial {
		f.refresh(key).forced = true
	}
}

// dropReportedHints deletes the revs that members hold for a key and that have been reported by now.
func (f *Feed) dropReportedHints(key paxos.Key) {
	k, _ := f.lookup(key)
	for _, r := range f.readers {
		if rev, holds := r.unreported[key]; holds && !k.rev().Less(rev) {
			delete(r.unreported, key)
		}
	}
}

// onRefreshDone records that a key was refreshed.
func (f *Feed) onRefreshDone(key paxos.Key) {
	f.dropReportedHints(key)
	if a := &f.awaiting; a.round != 0 {
		delete(a.keys, key)
		f.releaseAwaiting()
	}
}

// releaseAwaiting releases those who have nothing left to wait for.
func (f *Feed) releaseAwaiting() {
	a := &f.awaiting
	if len(a.keys) > 0 {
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
