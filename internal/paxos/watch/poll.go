package watch

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Poll intervals and timeouts, in milliseconds.
const (
	// memberPollInterval is long because a member learns most chosen entries at once.
	memberPollInterval = 1000
	// sparePollInterval is for spares, which learn nothing by voting. They use long polls, and this
	// interval for members that reply at once.
	sparePollInterval = 100
	// pollTimeout is how long to wait for a reply before the request is sent again.
	pollTimeout = 1000
)

// maxNamedKeys is the number of keys that an inventory request may name. If more are watched, it
// requests all changes of the bucket.
const maxNamedKeys = 16

// polling is the state of a feed's polls of the members' inventories, which run in numbered rounds.
type polling struct {
	round   uint64
	polled  int64 // when the last round started
	urgent  bool
	readers map[paxos.NodeID]*reader
	// listed reports whether a quorum has listed all keys since the first wide subscriber was
	// added.
	listed   bool
	awaiting awaiting
	// settled is the last completed round for which possible gaps were dismissed.
	settled uint64
}

// reader is the position of a feed in the inventory of one member.
type reader struct {
	cursor paxos.Cursor
	// inFlight is the round of the unanswered request, or 0. longPoll reports whether it has
	// MayWait.
	inFlight uint64
	longPoll bool
	sentAt   int64
	// complete is the last round in which the inventory was read to its end.
	complete uint64
	// unreported has the revs that the member stores and that are newer than the reported ones. If
	// a get found an older entry, it ran too early or the member's entry was never chosen.
	unreported map[paxos.Key]paxos.Rev
	// unlisted are the paths that the member has yet to list, oldest first. listing has those of
	// the running listing, or is nil if that covers all keys. See selections.go.
	unlisted []unlistedPath
	listing  paxos.Paths
	// mayList is set if the changes were read to their end since the last listing, so that new
	// paths cannot starve them.
	mayList bool
}

// Tick starts the polls and refreshes that are due. now is monotonic, in milliseconds. up are the
// reachable members, including this node if it is one.
func (f *feed) Tick(now int64, up []paxos.NodeID, out *paxos.Output) {
	f.queue = append(f.queue, f.failed...)
	f.failed = nil
	f.refreshUnknown(now)
	every := int64(sparePollInterval)
	if f.isMember() {
		every = memberPollInterval
	}
	if f.urgent || now-f.polled >= every {
		f.urgent, f.polled = false, now
		f.round++
	}
	for _, n := range f.cfg.Members() {
		if !slices.Contains(up, n) {
			continue
		}
		r := f.readers[n]
		if r == nil {
			r = &reader{}
			f.readers[n] = r
		}
		idle := r.inFlight == 0 || r.longPoll && f.needsRound()
		if idle && r.complete < f.round || r.inFlight != 0 && now-r.sentAt >= pollTimeout {
			f.requestInventory(now, n, r, out)
		}
	}
	f.advance()
	f.startRefreshes(out)
}

// isMember reports whether the configuration has a member with this node's name.
func (f *feed) isMember() bool {
	return slices.ContainsFunc(f.cfg.Seats, func(s paxos.Seat) bool { return s.Node.Name == f.id.Name })
}

// needsRound reports whether a subscriber or a possible gap waits for a poll round to complete.
func (f *feed) needsRound() bool { return len(f.awaiting.subscribers)+len(f.gaps) > 0 }

// requestInventory requests the next page of a member's inventory. A spare that has caught up uses
// a long poll.
func (f *feed) requestInventory(now int64, n paxos.NodeID, r *reader, out *paxos.Output) {
	paths := f.nextPaths(r)
	r.inFlight, r.sentAt = f.round, now
	r.longPoll = !f.isMember() && r.cursor.Slot == paxos.Slots && (r.complete == f.round || !f.needsRound())
	q := paxos.InventoryRequest{Round: r.inFlight, Prefix: f.prefix, Only: f.namedKeys(), From: r.cursor, MayWait: r.longPoll}
	out.Send(f.cfg, f.id, n, f.request(n.Name, q, paths))
}

// namedKeys returns the watched keys in order, or nil if the request has to cover the whole bucket.
func (f *feed) namedKeys() []paxos.Key {
	if len(f.wide) > 0 || len(f.narrow) > maxNamedKeys {
		return nil
	}
	var keys []paxos.Key
	for key := range f.narrow {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}

// OnInventory handles a page of a member's inventory, and requests the next one if necessary.
func (f *feed) OnInventory(now int64, env paxos.Envelope, out *paxos.Output) {
	inv, ok := env.Body.(paxos.Inventory)
	r := f.readers[env.From]
	if !ok || r == nil || env.To != f.id || env.Cluster != f.cfg.Cluster || env.Epoch != f.cfg.Epoch ||
		r.inFlight == 0 || inv.Round != r.inFlight || inv.From != r.cursor {
		return
	}
	if f.omitsChanges(r, inv) {
		f.requestInventory(now, env.From, r, out)
		return
	}
	// A member that supports long polls gets the next request at once. A request for all keys might
	// always find changes, so it waits for the next round.
	next := !f.isMember() && !inv.WaitDeclined && (!r.longPoll || len(f.namedKeys()) > 0)
	r.cursor, r.inFlight, r.mayList = inv.Next, 0, inv.End
	switch {
	case inv.Next.Log != inv.From.Log || inv.Next.Slot < inv.From.Slot:
		f.startOver(r)
	default:
		f.applyInventory(r, inv)
	}
	switch {
	case !inv.End:
		f.requestInventory(now, env.From, r, out)
	case len(r.unlisted) > 0:
		r.complete = max(r.complete, min(inv.Round, r.unlisted[0].lastRound))
		f.requestInventory(now, env.From, r, out)
	case inv.Round < f.round, next:
		r.complete = inv.Round
		f.requestInventory(now, env.From, r, out)
	default:
		r.complete = inv.Round
	}
	f.advance()
	f.startRefreshes(out)
}

// startOver handles a member whose change log has restarted, so that changes may have been missed.
// The member lists the keys of the wide subscribers again. Other watched keys are refreshed.
func (f *feed) startOver(r *reader) {
	f.onHistoryLost()
	r.unreported, r.unlisted, r.listing = nil, nil, nil
	if f.dense > 0 {
		return
	}
	r.cursor.Slot = paxos.Slots
	f.listAllPaths(r)
	for key := range f.narrow {
		f.refresh(key).forced = true
	}
}

// applyInventory applies a page of an inventory. An item without a rev counts only if it is the
// last one for its key.
func (f *feed) applyInventory(r *reader, inv paxos.Inventory) {
	last := make(map[paxos.Key]int, len(inv.Held))
	for i, h := range inv.Held {
		last[h.Key] = i
	}
	switch {
	case inv.From.Slot == paxos.Slots:
	case r.listing == nil:
		f.refreshUnlisted(inv, last)
	case len(f.wide) > 0:
		f.refreshUnlistedPaths(r.listing, inv, last)
	}
	for i, h := range inv.Held {
		if !h.Rev.IsZero() || last[h.Key] == i {
			f.applyHint(r, h)
		}
	}
}

// applyHint compares a member's rev of a key with the reported one, and refreshes the key if the
// member's is newer. A zero rev means that the member stores nothing for the key.
func (f *feed) applyHint(r *reader, h paxos.HeldRev) {
	delete(r.unreported, h.Key)
	if !f.watched(h.Key) {
		return
	}
	k, _ := f.lookup(h.Key)
	if h.Rev.IsZero() {
		if k.live() {
			f.refresh(h.Key).forced = true
		}
		return
	}
	if !k.rev().Less(h.Rev) {
		f.confirmGap(h)
		return
	}
	if e := f.final(h.Key); e != nil && !e.Rev.Less(h.Rev) {
		f.learn(h.Key, e, true)
		return
	}
	if r.unreported == nil {
		r.unreported = make(map[paxos.Key]paxos.Rev)
	}
	r.unreported[h.Key] = h.Rev
	p := f.refresh(h.Key)
	p.newest = paxos.MaxBallot(p.newest, h.Rev)
	if !h.Tombstone && !slices.Contains(p.seenLive, h.Rev) {
		p.seenLive = append(p.seenLive, h.Rev)
	}
}

// refreshUnlisted refreshes the live keys that a page of a full listing covers but omits, because
// they may have been erased.
func (f *feed) refreshUnlisted(inv paxos.Inventory, held map[paxos.Key]int) {
	for i := inv.From.Slot; i <= inv.Next.Slot && i < paxos.Slots; i++ {
		f.raiseFloor(i, inv.Floor)
		for key, k := range f.known[i] {
			_, holds := held[key]
			if k.live() && !holds && pageCovers(key, i, inv) {
				f.refresh(key).forced = true
			}
		}
	}
}

// pageCovers reports whether a key of a slot is within the range of a page.
func pageCovers(key paxos.Key, slot int, inv paxos.Inventory) bool {
	return (slot > inv.From.Slot || key > inv.From.After) && (slot < inv.Next.Slot || key <= inv.Next.After)
}

// adoptReaders restarts the polls in a new epoch, because replies from different epochs do not form
// a quorum.
func (f *feed) adoptReaders() {
	for n, r := range f.readers {
		if !f.cfg.Has(n) {
			delete(f.readers, n)
			continue
		}
		r.inFlight, r.complete = 0, 0
	}
	f.urgent = true
}

// OnPeerDown sends Behind to all subscribers if the disconnected node is a member.
func (f *feed) OnPeerDown(name string) {
	for _, s := range f.cfg.Seats {
		if s.Node.Name == name {
			if r := f.readers[s.Node]; r != nil {
				r.inFlight = 0
			}
			f.FallBehind()
			return
		}
	}
}

// FallBehind sends Behind to all subscribers, because the node may miss chosen entries.
func (f *feed) FallBehind() { f.each(func(s *Subscriber) { s.fallBehind(f) }) }

// completedRound returns the last round in which the inventories of a quorum were read to the end.
func (f *feed) completedRound() uint64 {
	var rounds []uint64
	for _, r := range f.readers {
		rounds = append(rounds, r.complete)
	}
	slices.Sort(rounds)
	q := f.cfg.Quorum()
	if f.cfg.Epoch == 0 || len(rounds) < q {
		return 0
	}
	return rounds[len(rounds)-q]
}
