package sim

import (
	"fmt"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file has the conditional puts, and the check that none follows an entry that it has missed.

const conditionalKey paxos.Key = "conditional"

// startConditionalPuts schedules puts that take the state of their key, and are then delayed like a
// lock request in a paused node.
func (w *world) startConditionalPuts() {
	if w.opt.ConditionalPuts == 0 {
		return
	}
	w.keys, w.follows = append(w.keys, conditionalKey), map[paxos.Value]paxos.Ballot{}
	for i := range w.opt.ConditionalPuts {
		w.pending++
		w.after(between(w.cli, 1, w.opt.Duration), func() {
			l := w.hosts[w.cli.IntN(len(w.hosts))].running
			if l == nil {
				w.pending--
				return
			}
			value := paxos.Value(fmt.Sprint("conditional", i))
			w.follows[value] = l.n.Acceptor.Latest(conditionalKey)
			w.after(1<<w.cli.IntN(11), func() { l.putConditionally(value) })
		})
	}
}

// putConditionally runs a put whose entry has a short deadline, so that the key is often free.
func (l *incarnation) putConditionally(value paxos.Value) {
	w := l.w
	if l.dead || l.paused {
		w.pending--
		return
	}
	r := paxos.Request{Kind: paxos.Put, Key: conditionalKey, Value: value, Follows: new(w.follows[value]),
		Ties: []paxos.Tie{deadlineTie(l.clockNow() + between(w.cli, 5, 80))}}
	w.tracef("%s puts %s after %s", l.id, value, r.Follows)
	op := l.startUnawaited(r)
	var poll func()
	poll = func() {
		if !l.dead && l.releases[op] {
			w.after(50, poll)
		} else {
			w.pending--
		}
	}
	poll()
}

// checkConditionalPuts checks that no entry was chosen between a put and the state that it names.
func (x *witness) checkConditionalPuts(c *chain) {
	for _, l := range c.links {
		follows := x.w.follows[l.entry.Value]
		if l.entry.Live() && c.between(follows, l.entry.Rev) > 0 {
			x.w.fail("a conditional put was overtaken", "%s was chosen, although another entry has followed %s", l.entry, follows)
		}
	}
}
