package sim

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// This file checks the watchers' events against the witness.

// view is the state of a key according to a watcher's events.
type view struct {
	// entry is the last reported live entry, or nil.
	entry *paxos.Entry
	// rev and kind are those of the last event.
	rev  paxos.Rev
	kind watch.Kind
	// gapless is set if the watcher must receive every entry after base.
	gapless bool
	base    paxos.Rev
	// isLost is set once the watcher has received Damaged. It is then owed no further event.
	isLost bool
	// unreportedGap describes skipped entries, until the watcher receives Missed.
	unreportedGap string
}

func (c *watcher) view(key paxos.Key) *view {
	if c.views[key] == nil {
		c.views[key] = &view{}
	}
	return c.views[key]
}

// chain returns the chosen entries of a key in the node's cluster.
func (c *watcher) chain(key paxos.Key) *chain {
	return c.on.w.witness.chains[chainOf{c.on.cluster, key}]
}

// check checks one event and applies it to the watcher's views.
func (c *watcher) check(e watch.Event) {
	w := c.on.w
	if c.clusterChanged && e.Kind != watch.Missed {
		w.fail("another cluster without a sign", "%s told %s of %s", c.on.id, e.Kind, e.Key)
	}
	switch e.Kind {
	case watch.Chosen:
		c.checkChosen(e)
		c.checkOrder(e)
		c.view(e.Key).entry = e.Entry
	case watch.Erased:
		last := c.chain(e.Key).before(neverAt)
		if !e.Rev.IsZero() && (last == nil || last.Live() && !e.Rev.Less(last.Rev) || last.Rev.Less(e.Rev)) {
			w.fail("told the end of what holds", "%s told that %s of %s is over, where %s holds", c.on.id, e.Rev, e.Key, last)
		}
		c.checkOrder(e)
		c.view(e.Key).entry = nil
	case watch.Damaged:
		c.on.checkDamaged(e.Key, paxos.Result{Entry: e.Entry})
		c.view(e.Key).isLost = true
	case watch.Missed:
		c.onMissed(e.Key)
	case watch.Behind:
		c.current = false
	case watch.Current:
		c.current = true
		c.checkCurrent()
	}
	c.hasEvents = e.Kind != watch.Missed || e.Key != ""
}

// checkChosen checks that the entry of an event was chosen, and is no intent.
func (c *watcher) checkChosen(e watch.Event) {
	w := c.on.w
	if e.Entry.IsIntent() {
		w.fail("a watcher received an intent", "%s reported %s of %s", c.on.id, e.Entry, e.Key)
	}
	known := w.witness.entries[keyBallot{e.Key, e.Rev}]
	isSame := sameEntry(known, e.Entry)
	if known != nil && w.isTxnKey(e.Key) { // an entry next to an intent may name another predecessor
		isSame = e.Entry.Value == w.witness.visibleValue(e.Key, known) &&
			e.Entry.Since() == known.Since() && slices.Equal(e.Entry.Ties, known.Ties)
		w.countIntent(&w.stats.Txns.Watched, e.Key, w.witness.entries[keyBallot{e.Key, known.Prev}])
	}
	if !isSame || !w.witness.revChosen(chainOf{c.on.cluster, e.Key}, e.Rev) {
		w.fail("told what was not chosen", "%s told %s of %s", c.on.id, e.Entry, e.Key)
	}
}

// onMissed resets the view of a key, or of all keys if key is empty.
func (c *watcher) onMissed(key paxos.Key) {
	if key != "" {
		v := c.view(key)
		*v = view{rev: v.rev, kind: v.kind, isLost: v.isLost}
		return
	}
	for _, v := range c.views {
		*v = view{rev: v.rev, kind: v.kind, isLost: v.isLost}
	}
	c.current = false
	if c.clusterChanged {
		clear(c.views)
		c.clusterChanged = false
	}
}

// checkOrder checks that the revs of a key only increase, and records entries that were skipped
// without Missed.
func (c *watcher) checkOrder(e watch.Event) {
	v, chosen := c.view(e.Key), c.chain(e.Key)
	again := e.Rev == v.rev && (e.Rev.IsZero() || e.Kind == watch.Erased && v.kind == watch.Chosen || e.Kind == v.kind && !v.gapless)
	if !v.rev.Less(e.Rev) && !again {
		c.on.w.fail("told out of order", "%s told %s of %s of %s after %s", c.on.id, e.Kind, e.Rev, e.Key, v.rev)
	}
	if from := slices.MaxFunc([]paxos.Rev{v.rev, v.base}, paxos.Rev.Compare); v.gapless && from.Less(e.Rev) {
		n := chosen.between(from, e.Rev)
		if e.Kind == watch.Erased {
			n++
		}
		if n > 0 {
			v.unreportedGap = fmt.Sprintf("%s told %s of %s of %s after %s, and %d between were left out without a sign",
				c.on.id, e.Kind, e.Rev, e.Key, from, n)
		}
	}
	if last := chosen.before(neverAt); !v.gapless && last != nil {
		v.base = last.Rev // Missed covers the earlier entries
	}
	v.rev, v.kind, v.gapless = e.Rev, e.Kind, true
}

// checkCurrent checks that the watcher has received everything that was chosen before it started to
// wait for Current.
func (c *watcher) checkCurrent() {
	for _, key := range c.on.w.keys[:c.on.w.opt.Keys] {
		if c.key != "" && c.key != key || c.view(key).isLost {
			continue
		}
		v, chosen := c.view(key), c.chain(key)
		v.gapless = true
		now, then := chosen.before(neverAt), chosen.before(c.since)
		if now != nil {
			v.base = now.Rev // earlier entries need not be reported
		}
		if then != nil && (v.entry != nil && v.entry.Rev.Less(then.Rev) || v.entry == nil && then.Live() && now.Rev == then.Rev) {
			c.on.w.fail("current without what was chosen before", "%s told that all is current, with %s of %s, where %s was chosen before %d",
				c.on.id, v.entry, key, then, c.since)
		}
	}
}

// staleClient describes a watcher that lacks the latest state of a key, or a holder that lacks its
// loss notice. It returns nil if there is none.
func (w *world) staleClient() reason {
	for _, h := range w.hosts {
		if h.running == nil {
			continue
		}
		for _, c := range h.running.watchers {
			if !c.current {
				return because("who watches %q on %s is not current", c.key, h.running.id)
			}
			for _, key := range w.keys {
				if r := c.staleView(key); r != nil && (c.key == "" || c.key == key) {
					return r
				}
			}
		}
	}
	return w.unnotifiedHolder()
}

// staleView describes how the watcher's view of a key differs from the chosen state, or returns
// nil.
func (c *watcher) staleView(key paxos.Key) reason {
	v, last := c.view(key), c.chain(key).before(neverAt)
	switch {
	case v.isLost:
	case v.unreportedGap != "":
		return func() string { return v.unreportedGap }
	case last.Live() != (v.entry != nil), v.entry != nil && v.entry.Rev != last.Rev:
		return because("who watches %q on %s believes in %s of %s, where %s holds", c.key, c.on.id, v.entry, key, last)
	}
	return nil
}
