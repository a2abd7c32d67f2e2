package watch

import (
	"math"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// Watches are all that is watched on a node: a feed for each bucket of which somebody watches keys. They
// are the node's observer, so its methods may be called only where those of the node may.
type Watches struct {
	node  *machine.Node
	feeds []*Feed
	// lastSerial is the last number that a feed that has ended gave to a get or to a round. Answers may still come, and the
	// next feed must not take them for its own.
	lastSerial uint64
	// cachedFinal is the entry that a key holds for ever, or nil if this node does not know of one.
	cachedFinal func(paxos.Key) *paxos.Entry
	lastTick    int64
	holderState

	// Confirm is for how many milliseconds the answer of a member counts that it is connected.
	Confirm int64
	// Clock goes on while the program is stopped, in milliseconds. Without it the time is that of the node.
	Clock func() int64
	// Lasting says that a tie to a key is to one of the store's own, which nobody ends by chance. It may be nil.
	Lasting func(paxos.Tie) bool
	// Probe requests a sign of life from a node, and must not block. The caller reports the reply with Heard. It is
	// nil if the distribution cannot probe; a member then confirms each connected node, and has no handover.
	Probe func(node string)
}

// New gives a node its watches. recall is asked for entries without ties that the node's acceptor does not
// have; it may be nil.
func New(n *machine.Node, cachedFinal func(paxos.Key) *paxos.Entry) *Watches {
	w := &Watches{node: n, cachedFinal: cachedFinal, Confirm: ConfirmDefault}
	n.SetObserver(w)
	return w
}

func (w *Watches) final(key paxos.Key) *paxos.Entry {
	e := w.node.Acceptor.Final(key)
	if e == nil && w.cachedFinal != nil {
		e = w.cachedFinal(key)
	}
	return e
}

// feedOf is the feed for a key, or nil.
func (w *Watches) feedOf(key paxos.Key) *Feed {
	for _, f := range w.feeds {
		if strings.HasPrefix(string(key), string(f.prefix)) {
			return f
		}
	}
	return nil
}

// Subscribe watches a key, or all that begin with prefix if key is empty. At most most events wait to be
// taken.
func (w *Watches) Subscribe(prefix, key paxos.Key, limit int, out *paxos.Output) *Subscriber {
	return w.subscribe(prefix, &Subscriber{Wake: make(chan struct{}, 1), key: key, wide: key == "", maxQueued: limit}, out)
}

func (w *Watches) subscribe(prefix paxos.Key, s *Subscriber, out *paxos.Output) *Subscriber {
	f := w.feedOf(prefix)
	if f == nil {
		f = newFeed(w.node.ProposerID(), prefix, w.final)
		f.serial, f.round = w.lastSerial, w.lastSerial
		f.Adopt(w.node.Member.Config())
		w.feeds = append(w.feeds, f)
	}
	f.add(s)
	w.tick(f, out)
	return s
}

// Unsubscribe ends a subscription.
func (w *Watches) Unsubscribe(s *Subscriber) {
	if f := s.feed; !f.Unsubscribe(s) {
		w.lastSerial = max(w.lastSerial, f.serial, f.round)
		w.feeds = slices.DeleteFunc(w.feeds, func(o *Feed) bool { return o == f })
	}
}

// Take returns the next events of a subscription: about most of them, and none if there is nothing now.
func (w *Watches) Take(s *Subscriber, limit int) []Event { return s.feed.Take(s, limit) }

// Got takes the result of a Read; ok is false if that failed.
func (w *Watches) Got(r paxos.Read, result paxos.Result, ok bool, out *paxos.Output) {
	if r.Serial >= holderReadFlag {
		w.onHolderRead(r, result, ok, out)
	} else if f := w.feedOf(r.Key); f != nil {
		f.OnReadResult(r, result, ok, out)
	}
	w.checkHolders(out)
}

// Interrupted says that those who watch keys with a prefix may get events late.
func (w *Watches) Interrupted(prefix paxos.Key) {
	if f := w.feedOf(prefix); f != nil {
		f.FallBehind()
	}
}

// The rest is what the node tells: see paxos.Observer.

// OnLearned tells those who watch, and those who own.
func (w *Watches) OnLearned(l paxos.Learned, out *paxos.Output) {
	if len(w.feeds)+len(w.byKey.Items) == 0 {
		return
	}
	w.notifySuperseded(l, out)
	if f := w.feedOf(l.Key); f != nil {
		f.Learn(l, out)
	}
	w.checkHolders(out)
}

// OnMissed has the key read, and watched for owners who may not hear of the end.
func (w *Watches) OnMissed(m paxos.Chosen, out *paxos.Output) {
	w.byKey.Items[m.Key].each(func(o *Holder) {
		if o.Rev.Less(m.Ballot) {
			w.watchKey(o, out)
		}
	})
	if f := w.feedOf(m.Key); f != nil {
		f.OnMissed(m, out)
	}
	w.checkHolders(out)
}

// OnMessage handles the inventory of a member, and the messages that confirm holders.
func (w *Watches) OnMessage(env *paxos.Envelope, out *paxos.Output) {
	switch m := env.Body.(type) {
	case paxos.Inspected:
		w.onInspected(env, m, out)
	case paxos.Confirm:
		w.onConfirm(env, m, out)
	case paxos.Confirmed:
		w.onConfirmed(env, m, out)
	case paxos.Inventory:
		if f := w.feedOf(m.Prefix); f != nil && f.prefix == m.Prefix {
			f.OnInventory(w.time(), *env, out)
			w.checkHolders(out)
		}
	}
}

// OnAdopted begins to read and to ask other members.
func (w *Watches) OnAdopted(*paxos.Output) {
	for _, f := range w.feeds {
		f.Adopt(w.node.Member.Config())
	}
	w.resetGroupsForEpoch()
	w.beginHandover()
}

// OnPeerDown tells those who watch that they may get events late. Others may now erase an entry as soon as this node can
// know.
func (w *Watches) OnPeerDown(name string, out *paxos.Output) {
	for _, f := range w.feeds {
		f.OnPeerDown(name)
	}
	w.watchDueKeys(math.MaxInt64, out)
	w.nextCheck = 0
}

// feedTickInterval is how often feeds look what is due.
const feedTickInterval = 100

// time is in milliseconds.
func (w *Watches) time() int64 {
	if w.Clock != nil {
		return w.Clock()
	}
	return w.node.Monotonic()
}

// Due is when something is.
func (w *Watches) Due() int64 {
	at := int64(math.MaxInt64)
	if len(w.feeds) > 0 {
		at = w.lastTick + feedTickInterval
	}
	if len(w.unwatched) > 0 {
		at = min(at, w.unwatched[0].watchAt)
	}
	if len(w.groups) > 0 {
		at = min(at, w.nextCheck)
	}
	if w.handoverDue != 0 {
		at = min(at, w.handoverDue)
	}
	if at == math.MaxInt64 {
		return at
	}
	return at - w.time() + w.node.Monotonic()
}

// Tick does what is due.
func (w *Watches) Tick(out *paxos.Output) {
	now := w.time()
	w.advanceHandover(now)
	w.watchDueKeys(now, out)
	if w.nextCheck <= now {
		w.pollGroups(out)
	}
	if now-w.lastTick >= feedTickInterval {
		w.lastTick = now
		for _, f := range w.feeds {
			w.tick(f, out)
		}
		w.checkHolders(out)
	}
}

func (w *Watches) tick(f *Feed, out *paxos.Output) {
	f.Tick(w.time(), w.node.Member.Reached(), out)
}

// Kind is the kind of an event. The constants of paxoskv.EventKind say what each means.
type Kind uint8

// The kinds.
const (
	Chosen Kind = iota + 1
	Erased
	Missed
	Behind
	Current
)

// String returns the kind as a word.
func (k Kind) String() string {
	return [...]string{"none", "chosen", "erased", "missed", "behind", "current"}[k]
}

// Event is an event for a subscriber.
type Event struct {
	Kind Kind
	// Key of Chosen and Erased, and of Missed unless that is about all keys.
	Key paxos.Key
	// Rev of the entry that was chosen, or is over.
	Rev paxos.Rev
	// Entry is set for Chosen.
	Entry *paxos.Entry
}

// EventOf is the event of what was chosen for a key: an entry, or the tombstone of one.
func EventOf(key paxos.Key, e *paxos.Entry) Event {
	if e.Tombstone {
		return Event{Kind: Erased, Key: key, Rev: e.Prev}
	}
	return Event{Kind: Chosen, Key: key, Rev: e.Rev, Entry: e}
}

// keyState is what was reported for a key.
type keyState struct {
	// entry is the newest one: live, or a tombstone.
	entry *paxos.Entry
	// inferred marks a tombstone that was not itself chosen. The key holds nothing, its
	// Prev was the last live entry known, and an entry below its Rev may be an old one.
	// An entry with exactly that rev is not old: it belongs to a put at the ballot of the
	// reader, or at one that a member had promised when it was read.
	inferred bool
}

// live says whether the key holds an entry.
func (k keyState) live() bool { return k.entry.Live() }

// rev is the rev of the newest entry known: an entry that is not above it is old.
func (k keyState) rev() paxos.Rev {
	switch {
	case k.entry == nil:
		return paxos.Rev{}
	case k.inferred:
		return k.entry.Prev
	}
	return k.entry.Rev
}

// floor is at or above rev. An entry at or above floor is new; one between rev and floor
// may be old.
func (k keyState) floor() paxos.Rev {
	if k.entry == nil {
		return paxos.Rev{}
	}
	return k.entry.Rev
}

// floorAfterEviction is the floor that remains when a key is forgotten: its newest entry then counts as
// old too.
func (k keyState) floorAfterEviction() paxos.Rev {
	if k.inferred {
		return k.floor()
	}
	return paxos.Rev{Counter: k.floor().Counter + 1}
}
