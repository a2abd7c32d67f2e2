package watch

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// maxRefreshes is the number of concurrent reads of a feed. Queued ones start only when there is
// room for refreshBatch of them, so that they can share a survey.
const maxRefreshes, refreshBatch = 256, 128

// refreshing has the keys that must be read with a get, because they may have changed since they
// were reported.
type refreshing struct {
	pending map[paxos.Key]*pending
	// queue are the keys to read next. failed are those whose get failed; they are retried at the
	// next tick.
	queue, failed []paxos.Key
	running       int
	serial        uint64
}

// pending is the state of the refresh of one key.
type pending struct {
	// serial identifies the running get, or is 0.
	serial uint64
	// again is set if another refresh was requested after the get started.
	again bool
	// forced is set if the get must run even if the newest hinted entry is learned first.
	forced bool
	// needsValue is set while a deferred event waits for the value.
	needsValue bool
	// rev is the reported rev at the start of the get.
	rev paxos.Rev
	// newest is the highest hinted rev. seenLive are the hinted revs of live entries that are newer
	// than the reported one.
	newest   paxos.Rev
	seenLive []paxos.Rev
	// lackedHistory is set if the feed lacked history when a refresh was requested.
	lackedHistory bool
	// intent is the newest intent that was learned, or nil.
	intent *paxos.Entry
}

// between reports whether a live entry strictly between two revs was seen in an inventory.
func (p *pending) between(a, b paxos.Rev) bool {
	return p != nil && slices.ContainsFunc(p.seenLive, func(r paxos.Rev) bool { return a.Less(r) && r.Less(b) })
}

// refresh queues a get of a key, or marks a running one to be repeated, and returns its state.
func (f *feed) refresh(key paxos.Key) *pending {
	p := f.pending[key]
	switch {
	case p == nil:
		p = &pending{}
		f.pending[key] = p
		f.queue = append(f.queue, key)
	case p.serial != 0:
		p.again = true
	}
	p.lackedHistory = p.lackedHistory || f.lacksHistory()
	return p
}

// startRefreshes starts queued gets, up to maxRefreshes at a time.
func (f *feed) startRefreshes(out *paxos.Output) {
	if f.running > maxRefreshes-refreshBatch {
		return
	}
	for f.running < maxRefreshes && len(f.queue) > 0 {
		key := f.queue[0]
		f.queue = f.queue[1:]
		p := f.pending[key]
		k, tracked := f.lookup(key)
		if !p.forced && !p.needsValue && !k.rev().Less(p.newest) { // learned meanwhile
			delete(f.pending, key)
			f.onRefreshDone(key)
			continue
		}
		f.running++
		f.serial++
		p.serial, p.again, p.rev = f.serial, false, k.rev()
		isListing := !tracked && len(f.narrow[key]) == 0 // no snapshot with the key has started
		out.Reads = append(out.Reads, paxos.Read{Key: key, Serial: p.serial, WithoutValue: isListing})
	}
}

// OnReadResult handles the result of a get, if the feed has requested it. ok is false if the get
// failed.
func (f *feed) OnReadResult(r paxos.Read, res paxos.Result, ok bool, out *paxos.Output) {
	p := f.pending[r.Key]
	if p == nil || p.serial != r.Serial {
		return
	}
	f.running--
	p.serial = 0
	if !ok {
		f.failed = append(f.failed, r.Key) // wait for the next tick: an immediate retry might fail at once
		return
	}
	switch {
	case r.Key == f.generations.key():
		f.onGeneration(res.Entry)
	case f.watched(r.Key):
		f.applyReadResult(r.Key, p, res)
	}
	f.supplyValue(r.Key, p, res.Entry)
	p.forced = p.again
	switch {
	case p.again:
		f.queue = append(f.queue, r.Key)
	case p.needsValue:
		f.failed = append(f.failed, r.Key)
	default:
		delete(f.pending, r.Key)
		f.onRefreshDone(r.Key)
	}
	f.startRefreshes(out)
}

// applyReadResult records and publishes the result of a get.
func (f *feed) applyReadResult(key paxos.Key, p *pending, res paxos.Result) {
	switch {
	case res.Kind == paxos.Damaged: // its entry may not be chosen
	case res.Entry != nil:
		f.learn(key, res.Entry, true)
	case res.Kind == paxos.NotFound:
		f.onNotFound(key, p, res.Floor)
	}
	if res.Kind != paxos.Damaged {
		f.markKnown(key)
	}
	if res.Entry.IsLost() {
		f.onLost(key, res.Entry)
	}
	k, _ := f.lookup(key)
	p.seenLive = slices.DeleteFunc(p.seenLive, func(r paxos.Rev) bool { return !k.rev().Less(r) })
}
