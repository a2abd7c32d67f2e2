package watch

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// feed tracks the watched keys of one bucket on one node, and publishes their events.
type feed struct {
	// id is the identity with which the feed polls the members.
	id     paxos.NodeID
	prefix paxos.Key
	// final looks up a permanent entry, which never changes. It may return a stub.
	final  func(paxos.Key) *paxos.Entry
	values *values
	// request returns the message that requests an inventory from a member: see
	// machine.View.InventoryRequest.
	request func(member string, q paxos.InventoryRequest, paths paxos.Paths) paxos.Body
	cfg     *paxos.Config

	// wide are the subscribers to all keys or to a Selection. narrow are the subscribers to one
	// key, by key.
	wide   map[*Subscriber]struct{}
	narrow map[paxos.Key]map[*Subscriber]struct{}
	paths  pathIndex
	// dense is the number of wide subscribers without a Selection. While there is one, the feed
	// tracks all keys.
	dense int

	// known has the reported state of the watched keys, by hash slot. Once a wide subscriber's
	// listing is complete, a watched key that is absent has no value.
	known [paxos.Slots]map[paxos.Key]keyState
	// floor has an inferred tombstone for each slot, which stands for its keys that are not in
	// known.
	floor [paxos.Slots]*paxos.Entry
	// listedFloor is the highest floor of any listing of paths. An entry below it may have been
	// erased.
	listedFloor paxos.Rev
	// erasedKeys are the erased keys in the order in which they are evicted from known, oldest
	// first.
	erasedKeys []paxos.Key
	// erasedBytes is the size of erasedKeys. published is the size of the events since the last
	// boundBacklog.
	erasedBytes, published int

	polling
	refreshing
	unknown     unknownKeys
	generations generations
	gaps        map[paxos.Key][]possibleGap
	// sentinel is a subscriber that receives no events. It waits for Current after a member has
	// lost its change history; until then the feed may have missed entries. See lacksHistory.
	sentinel *Subscriber
	// woken are the subscribers whose paxos.EventsReady has not been output yet. changed is for
	// Feeds.TakeChanged.
	woken   []*Subscriber
	changed []paxos.Client
}

// maxErasedKeys is the number of erased keys whose state a feed keeps, and maxErasedBytes bounds
// their size.
const maxErasedKeys, maxErasedBytes = 1 << 15, 16 << 20

// newFeed returns a feed for the keys with a prefix. id is the incarnation of the node.
func newFeed(id paxos.NodeID, prefix paxos.Key, final func(paxos.Key) *paxos.Entry, v *values) *feed {
	return &feed{id: id, prefix: prefix, final: final, values: v, cfg: &paxos.Config{},
		request: func(_ string, q paxos.InventoryRequest, _ paxos.Paths) paxos.Body { return q },
		wide:    make(map[*Subscriber]struct{}), narrow: make(map[paxos.Key]map[*Subscriber]struct{}),
		polling:    polling{readers: make(map[paxos.NodeID]*reader)},
		refreshing: refreshing{pending: make(map[paxos.Key]*pending)}, gaps: make(map[paxos.Key][]possibleGap),
		sentinel: &Subscriber{slot: waiting, notified: true}}
}

// Adopt switches the feed to a newer configuration. Revs of different clusters are not comparable,
// so a new cluster invalidates everything that was reported.
func (f *feed) Adopt(cfg *paxos.Config) {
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

// reset discards the state of all keys, polls and refreshes.
func (f *feed) reset() {
	clear(f.known[:])
	clear(f.paths.keys[:])
	clear(f.floor[:])
	f.listedFloor = paxos.Rev{}
	for s := range f.wide {
		s.listed = false
	}
	f.erasedKeys = nil
	f.readers = make(map[paxos.NodeID]*reader)
	f.refreshing = refreshing{pending: make(map[paxos.Key]*pending), serial: f.serial}
	clear(f.gaps)
	f.unknown = unknownKeys{}
	f.generations.oldest = paxos.Tie{}
	f.listed, f.awaiting.round, f.awaiting.keys = false, 0, nil
}

// each calls do for every subscriber.
func (f *feed) each(do func(*Subscriber)) {
	for s := range f.wide {
		do(s)
	}
	for _, subs := range f.narrow {
		for s := range subs {
			do(s)
		}
	}
}

// eachOf calls do for every subscriber of a key.
func (f *feed) eachOf(key paxos.Key, do func(*Subscriber)) {
	f.paths.each(key, do)
	for s := range f.narrow[key] {
		do(s)
	}
}

// watched reports whether a key may have a subscriber.
func (f *feed) watched(key paxos.Key) bool {
	return f.dense > 0 || len(f.narrow[key]) > 0 || f.paths.selects(key)
}

// Learn handles a chosen entry that the node has learned.
func (f *feed) Learn(l paxos.Learned, out *paxos.Output) {
	if l.Cluster == f.cfg.Cluster && f.watched(l.Key) {
		f.learn(l.Key, l.Entry, false)
		f.startRefreshes(out)
	}
}

// OnMissed refreshes a watched key if an entry newer than the reported one was chosen without this
// node.
func (f *feed) OnMissed(m paxos.Chosen, out *paxos.Output) {
	if k, _ := f.lookup(m.Key); f.watched(m.Key) && k.rev().Less(m.Ballot) {
		p := f.refresh(m.Key)
		p.newest = paxos.MaxBallot(p.newest, m.Ballot)
		f.startRefreshes(out)
	}
}

// learn records and publishes a chosen entry, unless it is stale. If it may be stale, the key is
// refreshed instead. sure means that the entry is known to be current.
func (f *feed) learn(key paxos.Key, e *paxos.Entry, sure bool) {
	k, tracked := f.lookup(key)
	switch {
	case !k.rev().Less(e.Rev):
		return
	case e.IsIntent():
		f.holdBack(key, e)
		return
	case f.repeatsReported(key, k, e):
		return
	case !sure && e.Rev.Less(paxos.MaxBallot(k.floor(), f.listedFloor)) && (e.Prev.IsZero() || e.Prev != k.rev()):
		f.refresh(key).forced = true
		return
	}
	first := e // the earliest known entry after the reported one
	if intent := f.resolvedIntent(key, e); intent != nil {
		if !intent.Prev.IsZero() && intent.Prev.Less(k.rev()) {
			// A get has returned the old value with the rev of a read lock before the intent.
			intent = &paxos.Entry{Rev: intent.Rev, Prev: k.rev()}
		}
		first, e = intent, inPlaceOf(intent, e)
	}
	missed := tracked && f.hasGap(key, k, first)
	f.set(key, keyState{entry: e})
	switch {
	case e.IsVoid() && (k.live() || missed): // a void tombstone does not name the erased entry
		f.publish(key, missed, Event{Kind: Erased, Key: key, Rev: k.rev()})
	case !e.Tombstone || k.live() || k.rev().Less(e.Prev):
		f.publish(key, missed, EventOf(key, e))
	}
}

// hasGap reports whether an entry between the last reported one and e is known to have been
// skipped. An unreported predecessor of e counts: it may have been erased before the watch started,
// but it may also have been put since.
//
// If e names no predecessor, other entries may have been put and erased, unless no tombstone of its
// slot was collected since the key was last seen empty. A feed that lacks history cannot determine
// when that was.
func (f *feed) hasGap(key paxos.Key, k keyState, e *paxos.Entry) bool {
	switch {
	case e.Prev.IsZero() && !k.live() && (!k.rev().IsZero() || k.floor().Less(e.After) || f.lacksHistoryOf(key) && !e.After.IsZero()):
		return f.suspectGap(key, k.rev(), e.Rev)
	case e.Prev == k.rev():
		return false
	}
	return true
}

// onNotFound handles a get that found nothing, not even a tombstone. Entries that were seen in
// inventories but not reported may have been put and erased, which counts as a gap.
func (f *feed) onNotFound(key paxos.Key, p *pending, floor paxos.Rev) {
	k, tracked := f.lookup(key)
	if k.rev() != p.rev {
		return // a newer entry was learned during the get
	}
	f.set(key, keyState{inferred: true,
		entry: &paxos.Entry{Tombstone: true, Prev: k.rev(), Rev: paxos.MaxBallot(k.floor(), floor)}})
	came := slices.ContainsFunc(p.seenLive, func(r paxos.Rev) bool { return k.rev().Less(r) })
	missed := tracked && (came || k.live() && (p.forced || p.needsValue))
	if k.live() || missed {
		f.publish(key, missed, Event{Kind: Erased, Key: key, Rev: k.rev()})
	}
}

// lookup returns the state of a key, and whether the feed has been tracking it, so that an
// unreported entry would be a gap.
func (f *feed) lookup(key paxos.Key) (k keyState, tracked bool) {
	i := paxos.SlotOf(key)
	if k, ok := f.known[i][key]; ok {
		return k, true
	}
	return keyState{entry: f.floor[i], inferred: true}, f.listed && f.dense > 0 || f.paths.isListed(key)
}

// set stores the state of a key.
func (f *feed) set(key paxos.Key, k keyState) {
	i := paxos.SlotOf(key)
	if f.known[i] == nil {
		f.known[i] = make(map[paxos.Key]keyState)
	}
	k.entry = f.values.keep(key, k.entry)
	f.known[i][key] = k
	f.paths.update(i, key, true)
	f.generations.note(k.entry)
	if !k.live() {
		f.rememberErased(key)
	}
}

// rememberErased records an erased key, and evicts the oldest ones beyond maxErasedKeys and
// maxErasedBytes.
func (f *feed) rememberErased(key paxos.Key) {
	if len(f.erasedKeys) == 0 {
		f.erasedBytes = 0
	}
	f.erasedKeys = append(f.erasedKeys, key)
	f.erasedBytes += len(key)
	for len(f.erasedKeys) > maxErasedKeys || f.erasedBytes > maxErasedBytes && len(f.erasedKeys) > 1 {
		f.evictErased()
	}
}

// evictErased moves the oldest erased key into the floor of its slot.
func (f *feed) evictErased() {
	old := f.erasedKeys[0]
	f.erasedKeys[0] = "" // the array would keep the key
	f.erasedKeys = f.erasedKeys[1:]
	f.erasedBytes -= len(old)
	i := paxos.SlotOf(old)
	if k, ok := f.known[i][old]; ok && !k.live() && len(f.narrow[old]) == 0 {
		f.raiseFloor(i, k.floorAfterEviction())
		f.forget(i, old)
	}
}

// raiseFloor raises the floor of a slot to at least floor.
func (f *feed) raiseFloor(slot int, floor paxos.Rev) {
	if e := f.floor[slot]; !floor.IsZero() && (e == nil || e.Rev.Less(floor)) {
		f.floor[slot] = &paxos.Entry{Tombstone: true, Rev: floor}
	}
}

// publish delivers an event to all subscribers of a key, preceded by Missed if missed is set.
func (f *feed) publish(key paxos.Key, missed bool, e Event) {
	f.boundBacklog(e)
	slot := paxos.SlotOf(key)
	f.eachOf(key, func(s *Subscriber) { s.deliver(f, slot, missed, e) })
}
