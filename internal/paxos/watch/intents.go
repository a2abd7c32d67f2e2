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

// repeatsReported reports whether e, which has a later rev than the reported entry k, is the value
// of k behind a read lock. A get returns that if it finds the lock's successor. Only read locks lie
// between a held-back intent and its inherited predecessor.
func (f *feed) repeatsReported(key paxos.Key, k keyState, e *paxos.Entry) bool {
	p := f.pending[key]
	if p == nil || p.intent == nil || p.intent.Prev.IsZero() {
		return false
	}
	return !k.rev().Less(p.intent.Prev) && e.Rev.Less(p.intent.Rev)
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
