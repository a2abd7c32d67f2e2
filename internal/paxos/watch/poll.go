package watch

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
)

// Pauses, in milliseconds.
const (
	// memberPollInterval is how often a member polls the others: it hears of most chosen entries at
	// once. A node without a seat does not, so its questions wait at the members until there
	// is news. unseated is how often it asks those that answer at once.
	memberPollInterval, sparePollInterval = 1000, 100
	// pollTimeout is how long to wait for an answer before asking again.
	pollTimeout = 1000
)

// maxNamedKeys is how many keys a request names. If more are watched, it asks for everything
// that has changed.
const maxNamedKeys = 16

// polling reads what the members hold, in rounds.
type polling struct {
	round   uint64
	polled  int64 // when the last round began
	urgent  bool
	readers map[paxos.NodeID]*reader
	// listed says that a quorum has listed all keys since somebody watches all of them.
	listed   bool
	awaiting awaiting
	// settled is the last complete round for which doubts were checked.
	settled uint64
}

// reader is how far one member has been read.
type reader struct {
	cursor paxos.Cursor
	// inFlight is the round of the question that is not answered yet, or 0. It has paxos.MayWait
	// if the question may wait.
	inFlight uint64
	sentAt   int64
	// complete is the last round in which the member was read to the end.
	complete uint64
	// unreported are the keys for which the member holds something newer than was reported, as
	// far as it was read. If a get found less, it came too early, or the entry was never
	// chosen.
	unreported map[paxos.Key]paxos.Rev
}

// Tick does what is due. now is in milliseconds of a monotonic clock; up are the
// connected members, including this node if it is one.
func (f *Feed) Tick(now int64, up []paxos.NodeID, out *paxos.Output) {
	f.queue = append(f.queue, f.failed...)
	f.failed = nil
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
		idle := r.inFlight == 0 || r.inFlight&acceptor.MayWait != 0 && f.needsRound()
		if idle && r.complete < f.round || r.inFlight != 0 && now-r.sentAt >= pollTimeout {
			f.requestInventory(now, n, r, out)
		}
	}
	f.advance()
	f.startRefreshes(out)
}

// isMember says whether this node has a seat.
func (f *Feed) isMember() bool {
	return slices.ContainsFunc(f.cfg.Seats, func(s paxos.Seat) bool { return s.Node.Name == f.id.Name })
}

// needsRound says whether something depends on the end of a round.
func (f *Feed) needsRound() bool { return len(f.awaiting.subscribers)+len(f.gaps) > 0 }

func (f *Feed) requestInventory(now int64, n paxos.NodeID, r *reader, out *paxos.Output) {
	r.inFlight, r.sentAt = f.round, now
	if !f.isMember() && r.cursor.Slot == paxos.Slots && (r.complete == f.round || !f.needsRound()) {
		r.inFlight |= acceptor.MayWait
	}
	out.Messages = append(out.Messages, paxos.Envelope{From: f.id, To: n, Cluster: f.cfg.Cluster, Epoch: f.cfg.Epoch,
		Body: paxos.InventoryRequest{Round: r.inFlight, Prefix: f.prefix, Only: f.namedKeys(), From: r.cursor}})
}

// namedKeys lists the watched keys, if they are few.
func (f *Feed) namedKeys() []paxos.Key {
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

// OnInventory takes the answer of a member.
func (f *Feed) OnInventory(now int64, env paxos.Envelope, out *paxos.Output) {
	inv, ok := env.Body.(paxos.Inventory)
	r := f.readers[env.From]
	if !ok || r == nil || env.To != f.id || env.Cluster != f.cfg.Cluster || env.Epoch != f.cfg.Epoch ||
		r.inFlight == 0 || inv.Round|acceptor.MayWait != r.inFlight|acceptor.MayWait || inv.From != r.cursor {
		return
	}
	// A member that keeps questions gets the next one now. If that is about all keys there may always
	// be news, so it goes out with the next round.
	next := !f.isMember() && inv.Round&acceptor.MayWait == 0 && (r.inFlight&acceptor.MayWait == 0 || len(f.namedKeys()) > 0)
	inv.Round &^= acceptor.MayWait
	r.cursor, r.inFlight = inv.Next, 0
	switch {
	case inv.Next.Log != inv.From.Log || inv.Next.Slot < inv.From.Slot:
		f.startOver(r)
	default:
		f.applyInventory(r, inv)
	}
	switch {
	case !inv.End:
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

// startOver makes the member list all keys. If only some keys are watched they are read
// instead, because changes may have gone unnoticed.
func (f *Feed) startOver(r *reader) {
	f.onHistoryLost()
	r.unreported = nil
	if len(f.wide) > 0 {
		return
	}
	r.cursor.Slot = paxos.Slots
	for key := range f.narrow {
		f.refresh(key).forced = true
	}
}

// applyInventory takes the answer of a member. That it holds nothing for a key counts only if it
// said so last.
func (f *Feed) applyInventory(r *reader, inv paxos.Inventory) {
	last := make(map[paxos.Key]int, len(inv.Held))
	for i, h := range inv.Held {
		last[h.Key] = i
	}
	if inv.From.Slot < paxos.Slots {
		f.refreshUnlisted(inv, last)
	}
	for i, h := range inv.Held {
		if !h.Rev.IsZero() || last[h.Key] == i {
			f.applyHint(r, h)
		}
	}
}

// applyHint takes the rev that a member held for a key, or that it holds nothing now.
func (f *Feed) applyHint(r *reader, h paxos.HeldRev) {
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

// refreshUnlisted handles keys that a page of a member's list should have and does not: they may
// have been erased.
func (f *Feed) refreshUnlisted(inv paxos.Inventory, held map[paxos.Key]int) {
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

// pageCovers says whether a page covers a key of a slot.
func pageCovers(key paxos.Key, slot int, inv paxos.Inventory) bool {
	return (slot > inv.From.Slot || key > inv.From.After) && (slot < inv.Next.Slot || key <= inv.Next.After)
}

// adoptReaders begins a new epoch: answers of two epochs do not make a quorum.
func (f *Feed) adoptReaders() {
	for n, r := range f.readers {
		if !f.cfg.Has(n) {
			delete(f.readers, n)
			continue
		}
		r.inFlight, r.complete = 0, 0
	}
	f.urgent = true
}

// OnPeerDown records that the connection to a node is lost.
func (f *Feed) OnPeerDown(name string) {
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

// FallBehind tells all subscribers that the node may miss chosen entries.
func (f *Feed) FallBehind() { f.each(func(s *Subscriber) { s.fallBehind(f) }) }

// completedRound is the last round in which a quorum was read to the end.
func (f *Feed) completedRound() uint64 {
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
