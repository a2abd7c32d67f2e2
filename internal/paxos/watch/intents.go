package watch

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// An intent is never reported. Subscribers receive the entry that resolves it, as if that had
// replaced the intent's predecessor. An intent that replaces another, a read lock, inherits its
// predecessor.

// holdBack handles a chosen intent. The get that it requests returns only after the intent is
// resolved, so Current waits for the outcome, and the intent of a failed owner is decided.
func (f *feed) holdBack(key paxos.Key, e *paxos.Entry) {
	if p := f.pending[key]; p != nil && p.intent != nil && !p.intent.Rev.Less(e.Rev) {
		return
	}
	if readLock := f.resolvedIntent(key, e); readLock != nil {
		e = inPlaceOf(readLock, e)
	}
	p := f.refresh(key)
	p.intent, p.newest = e, paxos.MaxBallot(p.newest, e.Rev)
}

// resolvedIntent returns the held-back intent that e resolves, or nil. An erasure resolves none: it
// may hide a committed value, which is a gap.
func (f *feed) resolvedIntent(key paxos.Key, e *paxos.Entry) *paxos.Entry {
	p := f.pending[key]
	if p == nil || p.intent == nil || e.Prev != p.intent.Rev || e.Lineage == nil {
		return nil
	}
	p.seenLive = slices.DeleteFunc(p.seenLive, func(r paxos.Rev) bool { return r == p.intent.Rev })
	return p.intent
}

// inPlaceOf returns a copy of e with the predecessor of the intent that it resolves.
func inPlaceOf(intent, e *paxos.Entry) *paxos.Entry {
	direct := *e
	direct.Prev, direct.After = intent.Prev, intent.After
	return &direct
}
