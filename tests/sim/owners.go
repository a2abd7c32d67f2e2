package sim

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
)

// holder is a client that relies on the entry that it has put, until it receives a loss notice.
type holder struct {
	confirm.Holder
	on       *incarnation
	ties     []paxos.Tie
	notified bool
	// superseded is set if the entry was erased or replaced before the put returned.
	superseded bool
	// relies reports whether the client has begun to rely on the entry. stops is when it stops,
	// once it was notified.
	relies bool
	stops  int64
}

// addHolder makes a client rely on its entry, right after the put or swap.
func (l *incarnation) addHolder(c *call, ties []paxos.Tie) {
	if !l.w.opt.HasHolders {
		return
	}
	o := l.newHolder(c, ties)
	l.do(func(out *paxos.Output) { l.watches.AddHolder(l.clockNow(), &o.Holder, out) })
}

// newHolder records the holder of the entry that a call has returned.
func (l *incarnation) newHolder(c *call, ties []paxos.Tie) *holder {
	o := &holder{on: l, ties: ties, superseded: l.w.witness.replacedSince(c.key, c.rev) <= l.w.now, stops: neverAt}
	o.Holder = confirm.MakeHolder(o, confirm.Target{Prefix: "x", Key: c.key, Rev: c.rev, Node: l.name})
	if c.rev.Counter%4 != 0 { // the request lost has only a rev
		o.Deadline = paxos.Deadline(ties)
	}
	if l.w.opt.Probes && ties[0].Kind == paxos.TieNode {
		o.Node = ties[0].Node
	}
	l.w.holders = append(l.w.holders, o)
	return o
}

// onLoss checks that a holder is notified at most once, and only with cause.
func (o *holder) onLoss(erased bool) {
	w := o.on.w
	w.tracef("%s: who owns %s of %s is told erased=%t", o.on.id, o.Rev, o.Key, erased)
	switch {
	case o.notified:
		w.fail("an owner told twice", "%s, of %s of %s", o.on.id, o.Rev, o.Key)
	case erased && w.clusters() == 1 && w.witness.replacedSince(o.Key, o.Rev) > w.now && !o.deadlinePassed():
		w.fail("an owner told the end of what holds", "%s, of %s of %s", o.on.id, o.Rev, o.Key)
	case !erased && w.calm && w.now > w.calmAt+w.opt.Silence: // until then the cause may be an earlier partition
		w.fail("an owner told without cause", "%s, of %s of %s, while all are connected", o.on.id, o.Rev, o.Key)
	}
	o.notified, o.stops = true, w.now+o.notificationDelay(erased)
}

// deadlinePassed reports whether the holder's node may conclude that the clocks of a quorum have
// passed the entry's deadline. It may have measured a clock before a jump, and uses its own clock
// for those that it has not measured.
func (o *holder) deadlinePassed() bool {
	at, any, _ := earliestDeadline(o.ties)
	w, late := o.on.w, 0
	for _, s := range o.on.n.Member.Config().Seats {
		h := w.hostOf(s.Node.Name)
		offset, read := o.on.clockOffsets[h.name]
		offset += max(o.on.offset-o.on.tickOffset, 0) // until the next tick, a jump of its own clock moves all estimates
		if w.clockReached(h, at-2) || read && w.opt.Clock+w.now+offset >= at-2 || !read && w.clockReached(o.on.host, at-2) {
			late++
		}
	}
	return any && late >= o.on.n.Member.Config().Quorum()
}

// checkHoldersNotified checks that no holder still relies on an entry that by supersedes, if only a
// silence timeout can have made the entry erasable.
func (w *world) checkHoldersNotified(key paxos.Key, by *paxos.Entry) {
	for _, o := range w.holders {
		if o.relies && o.stops > w.now && !o.superseded && o.Key == key && w.witness.supersedes(key, by.Rev, o.Rev) && o.protected() {
			w.fail("an owner who was not told in time", "%s relies on %s of %s, and %s is chosen", o.on.id, o.Rev, key, by)
		}
	}
}

// protected reports whether only a silence timeout can have erased the entry, so that the holder
// must be notified first.
func (o *holder) protected() bool {
	w := o.on.w
	elsewhere := func(g paxos.Tie) bool {
		if isDeadline(g) {
			return slices.ContainsFunc(w.hosts, func(h *host) bool { return w.clockReached(h, g.Deadline) })
		}
		return g.Node != o.Node
	}
	return w.opt.Silence > 0 && !o.on.dead && !slices.ContainsFunc(o.ties, elsewhere) && w.anyGoneSince(o.ties) > w.now &&
		!w.witness.wasReleased(keyBallot{o.Key, w.witness.since(o.Key, o.Rev)})
}

// wasReleased reports whether any client has released a tenure, or ended it with a swap or a
// delete.
func (x *witness) wasReleased(tenure keyBallot) bool {
	for r := range x.released {
		if (keyBallot{r.key, x.since(r.key, r.ballot)}) == tenure {
			return true
		}
	}
	return x.revoked[tenure]
}

// unnotifiedHolder describes a holder that was not notified although its entry is superseded, or
// returns nil.
func (w *world) unnotifiedHolder() reason {
	for _, o := range w.holders {
		last := w.witness.chains[chainOf{o.on.cluster, o.Key}].before(neverAt)
		if !o.notified && !o.on.dead && last != nil && w.witness.supersedes(o.Key, last.Rev, o.Rev) {
			return because("who owns %s of %s on %s is not told that %s was chosen", o.Rev, o.Key, o.on.id, last)
		}
	}
	return nil
}

// awaitsTimeout reports whether an incarnation has not yet detected that its connection to host i
// is blocked. The connection times out after at least two thirds of the silence timeout, or closes
// when the other side closes it.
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

// delivers reports whether messages from an incarnation reach a host. With a silence timeout, both
// sides must also still have the connection.
func (w *world) delivers(l *incarnation, to *host) bool {
	return w.open[l.index][to.index] &&
		(w.opt.Silence == 0 || to.running != nil && l.linked[to.index] == to.running && to.running.linked[l.index] == l)
}
