package watch

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Holder is somebody who relies on the entry of a rev, or on all that is tied to this node. He is told once, by a
// paxos.Loss, when this node is not certain any more that it holds.
//
// Many owners wait for a moment only, as they know that their process has ended. A member hears of most ends by
// itself, because it votes for them. So an owner first waits for such news. After a while, or when such news may
// not come, his key is watched, and the members are asked whether they are connected to what it is tied to.
type Holder struct {
	// Key is empty for all that is tied to this node. Prefix is that of the keys of its bucket.
	Prefix, Key paxos.Key
	Rev         paxos.Rev
	// Next says that he wants to put the key next: he is told at the first sign of an end. The entry may still
	// stay then.
	Next bool
	// Told is for whoever carries out the Loss.
	Told func(erased bool)
	// Node is the node on which the holder runs; empty means this one.
	Node string
	// Confirmed, if set, is called once when the holder may start to rely on the entry, unless it is notified of the
	// loss first. For a holder on another node that is when enough members have confirmed its node. It must not block.
	Confirmed func()

	serial uint64
	// positions are his in the lists of his key and of his group, and among those with a deadline.
	positions [3]int
	removed   bool
	// watchAt is when he has waited for news long enough.
	watchAt int64
	// watch is that of his key, nil while he waits for news.
	watch *Subscriber
	// group are those with the same ties; nil if a lost connection cannot end the entry. known says that
	// these are the ties of the entry.
	group     *group
	tiesKnown bool
	// deadline is the deadline of the entry, in milliseconds since 1970 UTC; 0 if it has none.
	deadline int64
}

// holderWatchDelay is how long an owner waits for news, in milliseconds. It is short compared with the silence after which
// others may erase the key.
const holderWatchDelay = 50

// holderState are the owners of a node.
type holderState struct {
	byKey containers.Map[paxos.Key, *holderList]
	// candidates is how many want to put a key next.
	candidates int
	serial     uint64
	// unwatched are those who wait for news, the first one first.
	unwatched []*Holder
	confirming
	responder
}

// holderList is a list from which each can be removed at once, because very many may rely on one thing.
type holderList struct {
	items []*Holder
	kind  int
}

func (l *holderList) add(o *Holder) {
	o.positions[l.kind] = len(l.items)
	l.items = append(l.items, o)
}

func (l *holderList) remove(o *Holder) {
	at, last := o.positions[l.kind], len(l.items)-1
	l.items[at] = l.items[last]
	l.items[at].positions[l.kind] = at
	l.items[last] = nil
	l.items = l.items[:last]
}

// each calls f for all, which may remove the one that it is called with.
func (l *holderList) each(f func(*Holder)) {
	if l == nil {
		return
	}
	for i := len(l.items) - 1; i >= 0; i-- {
		f(l.items[i])
	}
}

// AddHolder begins to look after an owner. He may be told before it returns.
func (w *Watches) AddHolder(o *Holder, out *paxos.Output) {
	w.serial++
	o.serial = w.serial
	if o.Key == "" {
		w.joinUnknown(o)
		return
	}
	if !w.isRemote(o) {
		o.confirm()
	}
	l := w.byKey.Items[o.Key]
	if l == nil {
		l = &holderList{}
		w.byKey.Set(o.Key, l)
	}
	l.add(o)
	if o.Next {
		w.candidates++
		if w.node.PendingErasure(o.Key) == o.Rev {
			w.notifyLoss(o, true, out)
			return
		}
	}
	held := w.node.Acceptor.Holds(o.Key, o.Rev)
	if !w.node.Member.Voting() || held != nil && earliestDeadline(held.Ties) != 0 || held == nil && w.isRemote(o) { // no news comes, or too late
		w.watchKey(o, out)
		return
	}
	if w.isRemote(o) { // it waits for the confirmation, so that cannot wait
		if w.joinKnown(o, held.Ties); o.group != nil {
			w.poll(o.group, out)
		}
	}
	if held == nil && w.node.Member.Serves() { // the end may have been before
		out.Reads = append(out.Reads, paxos.Read{Key: o.Key, Serial: holderReadFlag | o.serial})
	}
	o.watchAt = w.time() + holderWatchDelay
	w.unwatched = append(w.unwatched, o)
}

// confirm calls Confirmed, at most once.
func (o *Holder) confirm() {
	if f := o.Confirmed; f != nil && !o.removed {
		o.Confirmed = nil
		f()
	}
}

// holderReadFlag marks the serials of reads for owners.
const holderReadFlag = 1 << 63

// RemoveHolder ends what Own began. After a Loss it does nothing.
func (w *Watches) RemoveHolder(o *Holder) {
	if o.removed {
		return
	}
	o.removed = true
	w.leave(o)
	if o.watch != nil {
		w.Unsubscribe(o.watch)
	}
	if l := w.byKey.Items[o.Key]; l != nil {
		if l.remove(o); len(l.items) == 0 {
			w.byKey.Delete(o.Key)
		}
	}
	if o.Next {
		w.candidates--
	}
	for len(w.unwatched) > 0 && w.unwatched[0].removed {
		w.unwatched = w.unwatched[1:]
	}
}

func (w *Watches) notifyLoss(o *Holder, erased bool, out *paxos.Output) {
	w.RemoveHolder(o)
	out.Losses = append(out.Losses, paxos.LossNotice{Told: o.Told, Erased: erased})
}

// watchKey has the key of an owner watched who has waited for news long enough.
func (w *Watches) watchKey(o *Holder, out *paxos.Output) {
	if o.removed || o.watch != nil {
		return
	}
	switch e := w.node.Acceptor.Holds(o.Key, o.Rev); {
	case o.tiesKnown:
	case e != nil:
		w.joinKnown(o, e.Ties)
	default:
		w.joinUnknown(o)
	}
	o.watch = w.subscribe(o.Prefix, &Subscriber{key: o.Key, holder: o}, out)
}

// watchDueKeys has the keys of all watched whose time is over, or of all.
func (w *Watches) watchDueKeys(until int64, out *paxos.Output) {
	for len(w.unwatched) > 0 && w.unwatched[0].watchAt <= until {
		o := w.unwatched[0]
		w.unwatched[0] = nil
		w.unwatched = w.unwatched[1:]
		w.watchKey(o, out)
	}
}

// checkHolders tells the owners of keys whose watches have news if their entries are over.
func (w *Watches) checkHolders(out *paxos.Output) {
	for i := len(w.feeds) - 1; i >= 0; i-- { // a feed may end
		f := w.feeds[i]
		news := f.holdersToCheck
		f.holdersToCheck = nil
		slices.SortFunc(news, func(a, b *Holder) int { return cmp.Compare(a.serial, b.serial) })
		for _, o := range news {
			if o.removed || o.watch == nil || o.watch.slot == waiting {
				continue
			}
			switch k, _ := f.lookup(o.Key); {
			case !k.live() || k.rev() != o.Rev:
				w.notifyLoss(o, true, out)
			case !o.tiesKnown:
				w.regroup(o, k.entry.Ties)
			}
		}
	}
}

// notifySuperseded tells the owners of a key that something later was chosen.
func (w *Watches) notifySuperseded(l paxos.Learned, out *paxos.Output) {
	if l.Cluster != w.node.Member.Config().Cluster {
		return
	}
	w.byKey.Items[l.Key].each(func(o *Holder) {
		if o.Rev.Less(l.Entry.Rev) {
			w.notifyLoss(o, true, out)
		}
	})
}

// onHolderRead takes the result of a read for an owner.
func (w *Watches) onHolderRead(r paxos.Read, result paxos.Result, ok bool, out *paxos.Output) {
	w.byKey.Items[r.Key].each(func(o *Holder) {
		switch {
		case holderReadFlag|o.serial != r.Serial:
		case ok && (result.Kind == paxos.NotFound || result.Entry != nil && o.Rev.Less(result.Entry.Rev)):
			w.notifyLoss(o, true, out)
		default:
			w.watchKey(o, out)
		}
	})
}

// HasCandidate says whether anybody here wants to put a key next.
func (w *Watches) HasCandidate(key paxos.Key) (wanted bool) {
	if w.candidates > 0 {
		w.byKey.Items[key].each(func(o *Holder) { wanted = wanted || o.Next })
	}
	return wanted
}

// OnErasureVote tells them that an entry begins to end.
func (w *Watches) OnErasureVote(key paxos.Key, rev paxos.Rev, out *paxos.Output) {
	w.byKey.Items[key].each(func(o *Holder) {
		if o.Next && o.Rev == rev {
			w.notifyLoss(o, true, out)
		}
	})
}
