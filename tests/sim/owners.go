package sim

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// holder is a client that relies on what it has put, until it is told that this may be over.
type holder struct {
	watch.Holder
	on       *incarnation
	ties     []paxos.Tie
	notified bool
	// superseded says that the entry was over before the put ended.
	superseded bool
	// relies reports whether the client has begun to rely on the entry. stops is when it stops, once it was notified.
	relies bool
	stops  int64
}

// addHolder makes a client rely on its entry, right after the put.
func (l *incarnation) addHolder(c *call) {
	if !l.w.opt.HasHolders {
		return
	}
	o := &holder{on: l, ties: c.ties, superseded: l.w.witness.replacedSince(c.key, c.rev) <= l.w.now, Holder: watch.Holder{Prefix: "x", Key: c.key, Rev: c.rev}}
	o.Told, o.Confirmed, o.Node, o.stops = o.onLoss, o.onConfirmed, l.name, neverAt
	if l.w.opt.Probes && c.ties[0].Kind == paxos.TieNode {
		o.Node = c.ties[0].Node
	}
	l.w.holders = append(l.w.holders, o)
	l.runObserver(func(out *paxos.Output) { l.watches.AddHolder(&o.Holder, out) })
}

// onLoss checks that an owner is told once, and only what is true.
func (o *holder) onLoss(erased bool) {
	w := o.on.w
	w.tracef("%s: who owns %s of %s is told erased=%t", o.on.id, o.Rev, o.Key, erased)
	switch {
	case o.notified:
		w.fail("an owner told twice", "%s, of %s of %s", o.on.id, o.Rev, o.Key)
	case erased && w.clusters() == 1 && w.witness.replacedSince(o.Key, o.Rev) > w.now && !o.deadlinePassed():
		w.fail("an owner told the end of what holds", "%s, of %s of %s", o.on.id, o.Rev, o.Key)
	case !erased && w.calm && w.now > w.calmAt+w.opt.Silence: // until then it may be for a silence before
		w.fail("an owner told without cause", "%s, of %s of %s, while all are connected", o.on.id, o.Rev, o.Key)
	}
	o.notified, o.stops = true, w.now+o.notificationDelay(erased)
}

// deadlinePassed says whether the clocks of a quorum have passed the deadline of the entry, as far as its node can know: it
// may have read a clock before that jumped, and takes its own for right where it has read none.
func (o *holder) deadlinePassed() bool {
	at, any, _ := earliestDeadline(o.ties)
	w, late := o.on.w, 0
	for _, s := range o.on.n.Member.Config().Seats {
		h := w.hostOf(s.Node.Name)
		offset, read := o.on.clockOffsets[h.name]
		if w.clockReached(h, at-2) || read && w.opt.Clock+w.now+offset >= at-2 || !read && w.clockReached(o.on.host, at-2) {
			late++
		}
	}
	return any && late >= o.on.n.Member.Config().Quorum()
}

// checkHoldersNotified checks that nobody takes a key from an owner that does not know it yet, if nothing but silence has ended
// the entry.
func (w *world) checkHoldersNotified(key paxos.Key, by *paxos.Entry) {
	for _, o := range w.holders {
		if o.relies && o.stops > w.now && !o.superseded && o.Key == key && o.Rev.Less(by.Rev) && o.protected() {
			w.fail("an owner who was not told in time", "%s relies on %s of %s, and %s is chosen", o.on.id, o.Rev, key, by)
		}
	}
}

// protected reports whether only silence can have erased the entry, so that the holder must be notified first.
func (o *holder) protected() bool {
	w, elsewhere := o.on.w, func(g paxos.Tie) bool { return g.Node != o.Node }
	return w.opt.Silence > 0 && !o.on.dead && !slices.ContainsFunc(o.ties, elsewhere) && w.anyGoneSince(o.ties) > w.now &&
		!w.witness.wasReleased(keyBallot{o.Key, o.Rev})
}

// wasReleased says whether anybody has released an entry.
func (x *witness) wasReleased(entry keyBallot) bool {
	for r := range x.released {
		if r.keyBallot == entry {
			return true
		}
	}
	return false
}

// unnotifiedHolder is an owner that was not told that its entry is over, or nil.
func (w *world) unnotifiedHolder() reason {
	for _, o := range w.holders {
		last := w.witness.chains[chainOf{o.on.cluster, o.Key}].before(neverAt)
		if !o.notified && !o.on.dead && last != nil && o.Rev.Less(last.Rev) {
			return because("who owns %s of %s on %s is not told that %s was chosen", o.Rev, o.Key, o.on.id, last)
		}
	}
	return nil
}

// awaitsTimeout says whether a life still counts on a connection that is cut. It gives it up after two thirds of the silence
// at the earliest, or when the other side has.
func (l *incarnation) awaitsTimeout(i int) bool {
	w, peer := l.w, l.w.hosts[i].running
	switch {
	case w.opt.Silence == 0, peer == nil, peer != l.linked[i]:
		return false // it was closed
	case w.open[i][l.index]:
		return peer.linked[l.index] == l
	}
	cut := w.closedAt[i][l.index]
	return w.now < cut+w.opt.Silence*2/3+cut%(w.opt.Silence/3)
}

// delivers says whether messages from a life reach a host. If connections fall silent, they also need one that neither
// side has given up.
func (w *world) delivers(l *incarnation, to *host) bool {
	return w.open[l.index][to.index] &&
		(w.opt.Silence == 0 || to.running != nil && l.linked[to.index] == to.running && to.running.linked[l.index] == l)
}
