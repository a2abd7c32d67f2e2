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
	// places are his in the lists of his key and of his group, and among those with a deadline.
	places [3]int
	over   bool
	// late is when he has waited for news long enough.
	late int64
	// watch is that of his key, nil while he waits for news.
	watch *Subscriber
	// group are those with the same ties; nil if a lost connection cannot end the entry. known says that
	// these are the ties of the entry.
	group *group
	known bool
	// until is the deadline of the entry, in milliseconds since 1970 UTC; 0 if it has none.
	until int64
}

// holderWatchDelay is how long an owner waits for news, in milliseconds. It is short compared with the silence after which
// others may erase the key.
const holderWatchDelay = 50

// owning are the owners of a node.
type owning struct {
	byKey containers.Map[paxos.Key, *owners]
	// next is how many want to put a key next.
	next   int
	serial uint64
	// fresh are those who wait for news, the first one first.
	fresh []*Holder
	confirming
	responder
}

// owners is a list from which each can be removed at once, because very many may rely on one thing.
type owners struct {
	of   []*Holder
	kind int
}

func (l *owners) add(o *Holder) {
	o.places[l.kind] = len(l.of)
	l.of = append(l.of, o)
}

func (l *owners) remove(o *Holder) {
	at, last := o.places[l.kind], len(l.of)-1
	l.of[at] = l.of[last]
	l.of[at].places[l.kind] = at
	l.of[last] = nil
	l.of = l.of[:last]
}

// each calls f for all, which may remove the one that it is called with.
func (l *owners) each(f func(*Holder)) {
	if l == nil {
		return
	}
	for i := len(l.of) - 1; i >= 0; i-- {
		f(l.of[i])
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
		l = &owners{}
		w.byKey.Set(o.Key, l)
	}
	l.add(o)
	if o.Next {
		w.next++
		if w.node.PendingErasure(o.Key) == o.Rev {
			w.lose(o, true, out)
			return
		}
	}
	held := w.node.Acceptor.Holds(o.Key, o.Rev)
	if !w.node.Member.Voting() || held != nil && deadline(held.Ties) != 0 || held == nil && w.isRemote(o) { // no news comes, or too late
		w.follow(o, out)
		return
	}
	if w.isRemote(o) { // it waits for the confirmation, so that cannot wait
		if w.joinKnown(o, held.Ties); o.group != nil {
			w.poll(o.group, out)
		}
	}
	if held == nil && w.node.Member.Serves() { // the end may have been before
		out.Reads = append(out.Reads, paxos.Read{Key: o.Key, Serial: forOwner | o.serial})
	}
	o.late = w.time() + holderWatchDelay
	w.fresh = append(w.fresh, o)
}

// confirm calls Confirmed, at most once.
func (o *Holder) confirm() {
	if f := o.Confirmed; f != nil && !o.over {
		o.Confirmed = nil
		f()
	}
}

// forOwner marks the serials of reads for owners.
const forOwner = 1 << 63

// RemoveHolder ends what Own began. After a Loss it does nothing.
func (w *Watches) RemoveHolder(o *Holder) {
	if o.over {
		return
	}
	o.over = true
	w.leave(o)
	if o.watch != nil {
		w.Unsubscribe(o.watch)
	}
	if l := w.byKey.Items[o.Key]; l != nil {
		if l.remove(o); len(l.of) == 0 {
			w.byKey.Delete(o.Key)
		}
	}
	if o.Next {
		w.next--
	}
	for len(w.fresh) > 0 && w.fresh[0].over {
		w.fresh = w.fresh[1:]
	}
}

func (w *Watches) lose(o *Holder, erased bool, out *paxos.Output) {
	w.RemoveHolder(o)
	out.Losses = append(out.Losses, paxos.LossNotice{Told: o.Told, Erased: erased})
}

// follow has the key of an owner watched who has waited for news long enough.
func (w *Watches) follow(o *Holder, out *paxos.Output) {
	if o.over || o.watch != nil {
		return
	}
	switch e := w.node.Acceptor.Holds(o.Key, o.Rev); {
	case o.known:
	case e != nil:
		w.joinKnown(o, e.Ties)
	default:
		w.joinUnknown(o)
	}
	o.watch = w.subscribe(o.Prefix, &Subscriber{key: o.Key, owner: o}, out)
}

// followAll has the keys of all watched whose time is over, or of all.
func (w *Watches) followAll(until int64, out *paxos.Output) {
	for len(w.fresh) > 0 && w.fresh[0].late <= until {
		o := w.fresh[0]
		w.fresh[0] = nil
		w.fresh = w.fresh[1:]
		w.follow(o, out)
	}
}

// hear tells the owners of keys whose watches have news if their entries are over.
func (w *Watches) hear(out *paxos.Output) {
	for i := len(w.feeds) - 1; i >= 0; i-- { // a feed may end
		f := w.feeds[i]
		news := f.news
		f.news = nil
		slices.SortFunc(news, func(a, b *Holder) int { return cmp.Compare(a.serial, b.serial) })
		for _, o := range news {
			if o.over || o.watch == nil || o.watch.slot == waiting {
				continue
			}
			switch k, _ := f.look(o.Key); {
			case !k.live() || k.rev() != o.Rev:
				w.lose(o, true, out)
			case !o.known:
				w.regroup(o, k.entry.Ties)
			}
		}
	}
}

// learned tells the owners of a key that something later was chosen.
func (w *Watches) learned(l paxos.Learned, out *paxos.Output) {
	if l.Cluster != w.node.Member.Config().Cluster {
		return
	}
	w.byKey.Items[l.Key].each(func(o *Holder) {
		if o.Rev.Less(l.Entry.Rev) {
			w.lose(o, true, out)
		}
	})
}

// found takes the result of a read for an owner.
func (w *Watches) found(r paxos.Read, result paxos.Result, ok bool, out *paxos.Output) {
	w.byKey.Items[r.Key].each(func(o *Holder) {
		switch {
		case forOwner|o.serial != r.Serial:
		case ok && (result.Kind == paxos.NotFound || result.Entry != nil && o.Rev.Less(result.Entry.Rev)):
			w.lose(o, true, out)
		default:
			w.follow(o, out)
		}
	})
}

// Contested says whether anybody here wants to put a key next.
func (w *Watches) Contested(key paxos.Key) (wanted bool) {
	if w.next > 0 {
		w.byKey.Items[key].each(func(o *Holder) { wanted = wanted || o.Next })
	}
	return wanted
}

// OnErasureVote tells them that an entry begins to end.
func (w *Watches) OnErasureVote(key paxos.Key, rev paxos.Rev, out *paxos.Output) {
	w.byKey.Items[key].each(func(o *Holder) {
		if o.Next && o.Rev == rev {
			w.lose(o, true, out)
		}
	})
}
