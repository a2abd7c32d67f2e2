package watch

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Feed is what one node knows about the watched keys of one bucket.
type Feed struct {
	// id is the identity under which the feed polls the members.
	id     paxos.NodeID
	prefix paxos.Key
	// final looks up an entry without ties, which never changes.
	final func(paxos.Key) *paxos.Entry
	cfg   *paxos.Config

	// wide are the subscribers to all keys, narrow those to one, by key.
	wide   map[*Subscriber]struct{}
	narrow map[paxos.Key]map[*Subscriber]struct{}
	paths  pathIndex

	// known is by slot. If all keys are watched, it holds what was reported for each;
	// once all were listed, a key that is not in it holds nothing.
	known [paxos.Slots]map[paxos.Key]keyState
	// floor is the uncertain knowledge about the keys of a slot that are not in known.
	floor [paxos.Slots]*paxos.Entry
	// erasedKeys are erased keys, the oldest first, which are forgotten in this order.
	erasedKeys []paxos.Key

	polling
	refreshing
	gaps map[paxos.Key][]possibleGap
	// sentinel is a subscriber that gets no events. It waits until it no longer matters what
	// a member cannot report about the past.
	sentinel *Subscriber
	// holdersToCheck are the owners of keys about which there is some.
	holdersToCheck []*Holder
}

// maxErasedKeys is how many erased keys are remembered.
const maxErasedKeys = 1 << 15

// newFeed returns the feed of a start of a node for the keys that begin with prefix.
func newFeed(id paxos.NodeID, prefix paxos.Key, final func(paxos.Key) *paxos.Entry) *Feed {
	return &Feed{id: id, prefix: prefix, final: final, cfg: &paxos.Config{},
		wide: make(map[*Subscriber]struct{}), narrow: make(map[paxos.Key]map[*Subscriber]struct{}),
		polling:    polling{readers: make(map[paxos.NodeID]*reader)},
		refreshing: refreshing{pending: make(map[paxos.Key]*pending)}, gaps: make(map[paxos.Key][]possibleGap),
		sentinel: &Subscriber{slot: waiting}}
}

// Adopt takes the configuration of the node. In another cluster revs start again, so
// everything that was reported becomes invalid.
func (f *Feed) Adopt(cfg *paxos.Config) {
	if cfg.Cluster == f.cfg.Cluster && cfg.Epoch <= f.cfg.Epoch {
		return
	}
	another := cfg.Cluster != f.cfg.Cluster && f.cfg.Cluster != 0
	f.cfg = cfg
	f.adoptReaders()
	if another {
		f.reset()
		f.each(func(s *Subscriber) { s.restart(f) })
	}
}

// reset deletes everything that was known.
func (f *Feed) reset() {
	clear(f.known[:])
	clear(f.paths.keys[:])
	clear(f.floor[:])
	f.erasedKeys = nil
	f.readers = make(map[paxos.NodeID]*reader)
	f.refreshing = refreshing{pending: make(map[paxos.Key]*pending), serial: f.serial}
	clear(f.gaps)
	f.listed, f.awaiting.round, f.awaiting.keys = false, 0, nil
}

func (f *Feed) each(do func(*Subscriber)) {
	for s := range f.wide {
		do(s)
	}
	for _, subs := range f.narrow {
		for s := range subs {
			do(s)
		}
	}
}

// watched says whether anybody watches a key.
func (f *Feed) watched(key paxos.Key) bool { return len(f.wide) > 0 || len(f.narrow[key]) > 0 }

// Learn takes an entry that was chosen.
func (f *Feed) Learn(l paxos.Learned, out *paxos.Output) {
	if l.Cluster == f.cfg.Cluster && f.watched(l.Key) {
		f.learn(l.Key, l.Entry, false)
		f.startRefreshes(out)
	}
}

// OnMissed takes word that something was chosen that the node has not got.
func (f *Feed) OnMissed(m paxos.Chosen, out *paxos.Output) {
	if k, _ := f.lookup(m.Key); f.watched(m.Key) && k.rev().Less(m.Ballot) {
		p := f.refresh(m.Key)
		p.newest = paxos.MaxBallot(p.newest, m.Ballot)
		f.startRefreshes(out)
	}
}

// learn takes an entry that was chosen; sure says that it is not an old one.
func (f *Feed) learn(key paxos.Key, e *paxos.Entry, sure bool) {
	k, tracked := f.lookup(key)
	switch {
	case !k.rev().Less(e.Rev):
		return
	case !sure && e.Rev.Less(k.floor()) && (e.Prev.IsZero() || e.Prev != k.rev()):
		f.refresh(key).forced = true
		return
	}
	missed := tracked && f.hasGap(key, k, e)
	f.set(key, keyState{entry: e})
	switch {
	case e.IsVoid() && (k.live() || missed): // it does not name the entry that is over
		f.publish(key, missed, Event{Kind: Erased, Key: key, Rev: k.rev()})
	case !e.Tombstone || k.live() || k.rev().Less(e.Prev):
		f.publish(key, missed, EventOf(key, e))
	}
}

// hasGap says whether an entry between the last reported one and e was left out. An entry
// that e replaced and that was not reported counts, although it may have ended before
// anybody watched: it may also have come since.
// If e names none before it, others may have come and gone, unless no tombstone of its slot was
// collected since the key held nothing. A blind feed does not know since when that is.
func (f *Feed) hasGap(key paxos.Key, k keyState, e *paxos.Entry) bool {
	switch {
	case e.Prev.IsZero() && !k.live() && (!k.rev().IsZero() || k.floor().Less(e.After) || f.lacksHistoryOf(key) && !e.After.IsZero()):
		return f.suspectGap(key, k.rev(), e.Rev)
	case e.Prev == k.rev():
		return false
	}
	return true
}

// onNotFound takes the result of a get that found nothing, not even a tombstone. Entries that
// were noticed but not reported may have come and gone.
func (f *Feed) onNotFound(key paxos.Key, p *pending, floor paxos.Rev) {
	k, tracked := f.lookup(key)
	if k.rev() != p.rev {
		return // learned since the get began
	}
	f.set(key, keyState{inferred: true,
		entry: &paxos.Entry{Tombstone: true, Prev: k.rev(), Rev: paxos.MaxBallot(k.floor(), floor)}})
	came := slices.ContainsFunc(p.seenLive, func(r paxos.Rev) bool { return k.rev().Less(r) })
	missed := tracked && (came || k.live() && p.forced)
	if k.live() || missed {
		f.publish(key, missed, Event{Kind: Erased, Key: key, Rev: k.rev()})
	}
}

// lookup returns what is known about a key, and whether the feed would know of everything
// that was chosen before now.
func (f *Feed) lookup(key paxos.Key) (k keyState, tracked bool) {
	i := paxos.SlotOf(key)
	if k, ok := f.known[i][key]; ok {
		return k, true
	}
	return keyState{entry: f.floor[i], inferred: true}, f.listed && len(f.wide) > 0
}

func (f *Feed) set(key paxos.Key, k keyState) {
	i := paxos.SlotOf(key)
	if f.known[i] == nil {
		f.known[i] = make(map[paxos.Key]keyState)
	}
	f.known[i][key] = k
	f.paths.update(i, key, k.live())
	if !k.live() {
		f.rememberErased(key)
	}
}

// rememberErased records that a key was erased, and forgets the key that was erased first.
func (f *Feed) rememberErased(key paxos.Key) {
	f.erasedKeys = append(f.erasedKeys, key)
	if len(f.erasedKeys) <= maxErasedKeys {
		return
	}
	old := f.erasedKeys[0]
	f.erasedKeys = f.erasedKeys[1:]
	i := paxos.SlotOf(old)
	if k, ok := f.known[i][old]; ok && !k.live() && len(f.narrow[old]) == 0 {
		f.raiseFloor(i, k.floorAfterEviction())
		delete(f.known[i], old)
	}
}

// raiseFloor raises the floor of a slot.
func (f *Feed) raiseFloor(slot int, floor paxos.Rev) {
	if e := f.floor[slot]; !floor.IsZero() && (e == nil || e.Rev.Less(floor)) {
		f.floor[slot] = &paxos.Entry{Tombstone: true, Rev: floor}
	}
}

// publish reports an event to all subscribers that it concerns, after Missed if events were
// missed.
func (f *Feed) publish(key paxos.Key, missed bool, e Event) {
	slot := paxos.SlotOf(key)
	f.paths.each(key, func(s *Subscriber) { s.deliver(f, slot, missed, e) })
	for s := range f.narrow[key] {
		s.deliver(f, slot, missed, e)
	}
}
