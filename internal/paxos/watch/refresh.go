package watch

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// maxRefreshes is how many gets of a feed run at the same time.
const maxRefreshes = 128

// refreshing are the keys that have to be read, because something newer exists than was
// reported.
type refreshing struct {
	pending map[paxos.Key]*pending
	// queue are the keys to be read next; failed are those whose get failed, which are
	// read again at the next tick.
	queue, failed []paxos.Key
	running       int
	serial        uint64
}

// pending is a key that has to be read.
type pending struct {
	// serial of the running get; 0 before it runs.
	serial uint64
	// again says that there was news after the get began.
	again bool
	// forced says that the key is read even if the news is learned meanwhile.
	forced bool
	// rev is what was known when it began.
	rev paxos.Rev
	// newest is the newest rev that was noticed; came are the live entries that were newer
	// than what was reported.
	newest   paxos.Rev
	seenLive []paxos.Rev
	// lackedHistory says that the feed was when there was news.
	lackedHistory bool
}

// between says whether a live entry between two revs was noticed.
func (p *pending) between(a, b paxos.Rev) bool {
	return p != nil && slices.ContainsFunc(p.seenLive, func(r paxos.Rev) bool { return a.Less(r) && r.Less(b) })
}

// refresh makes the feed read a key.
func (f *Feed) refresh(key paxos.Key) *pending {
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

// startRefreshes begins as many gets as may run.
func (f *Feed) startRefreshes(out *paxos.Output) {
	for f.running < maxRefreshes && len(f.queue) > 0 {
		key := f.queue[0]
		f.queue = f.queue[1:]
		p := f.pending[key]
		k, _ := f.lookup(key)
		if !p.forced && !k.rev().Less(p.newest) { // learned meanwhile
			delete(f.pending, key)
			f.onRefreshDone(key)
			continue
		}
		f.running++
		f.serial++
		p.serial, p.again, p.rev = f.serial, false, k.rev()
		out.Reads = append(out.Reads, paxos.Read{Key: key, Serial: p.serial})
	}
}

// OnReadResult takes the result of a get; ok is false if it failed.
func (f *Feed) OnReadResult(r paxos.Read, res paxos.Result, ok bool, out *paxos.Output) {
	p := f.pending[r.Key]
	if p == nil || p.serial != r.Serial {
		return
	}
	f.running--
	p.serial = 0
	if !ok {
		f.failed = append(f.failed, r.Key) // do not start it again now: it might fail at once
		return
	}
	if f.watched(r.Key) {
		f.applyReadResult(r.Key, p, res)
	}
	if p.forced = p.again; p.again {
		f.queue = append(f.queue, r.Key)
	} else {
		delete(f.pending, r.Key)
		f.onRefreshDone(r.Key)
	}
	f.startRefreshes(out)
}

// applyReadResult takes what a get found.
func (f *Feed) applyReadResult(key paxos.Key, p *pending, res paxos.Result) {
	switch {
	case res.Entry != nil:
		f.learn(key, res.Entry, true)
	case res.Kind == paxos.NotFound:
		f.onNotFound(key, p, res.Floor)
	}
	k, _ := f.lookup(key)
	p.seenLive = slices.DeleteFunc(p.seenLive, func(r paxos.Rev) bool { return !k.rev().Less(r) })
}
