package sim

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/linear"
)

// This file has the checks of transactions. None of them decodes an intent or a record.

// firstPosition returns a position in the history before all calls of a millisecond.
func firstPosition(ms int64) int64 { return ms << 32 }

// nextPosition returns a position in the history after all earlier ones.
func (w *world) nextPosition() int64 {
	w.seq++
	return firstPosition(w.now) + int64(w.seq)
}

// checkTransactions checks that all calls and erasures are strictly serializable. The history ends
// with a get of every key, so a transaction that is applied in part violates that too.
func (w *world) checkTransactions() {
	var history []linear.Txn
	for i, key := range w.keys[:w.opt.Keys] {
		if chosen := w.witness.chains[chainOf{w.witness.latest.Cluster, key}]; chosen != nil {
			w.checkCommitted(i, chosen)
			history = append(history, w.erasuresOf(i, chosen)...)
		}
	}
	for _, c := range w.txns.calls {
		if len(c.Conditions)+len(c.Writes) > 0 {
			history = append(history, c.Txn)
		}
	}
	if w.violation == nil && !linear.IsSerializable(w.opt.Keys, history) {
		w.fail("not strictly serializable", "%d calls and erasures; the trace has their results", len(history))
	}
}

// checkCommitted checks that each chosen value of a key is from the last plan of a call that has
// not failed. A watch may report the value at once, so the whole call must have taken effect by
// then, even if its client has not learned the outcome.
func (w *world) checkCommitted(key int, chosen *chain) {
	for _, l := range chosen.links {
		if !l.entry.Live() || l.entry.IsIntent() {
			continue
		}
		write := linear.Write{Key: key, Value: l.entry.Value}
		i := slices.IndexFunc(w.txns.calls, func(c *txnCall) bool { return slices.Contains(c.Writes, write) })
		if i < 0 {
			w.fail("an uncommitted value was chosen", "%s of %s has %s", l.entry, w.keys[key], write.Value)
			return
		}
		if c, end := w.txns.calls[i], firstPosition(l.at+1); c.IsUnknown || end < c.End {
			c.IsUnknown, c.End = false, end
		}
	}
}

// erasuresOf returns the erasures of a key by ties and releases, whose causes the witness has
// checked. Each lasts from its proposal until it or an entry that descends from it is chosen.
func (w *world) erasuresOf(key int, chosen *chain) (erasures []linear.Txn) {
	visited := make(map[paxos.Rev]bool)
	for _, l := range chosen.links {
		for e := l.entry; e != nil && !visited[e.Rev]; {
			visited[e.Rev] = true
			prev := keyBallot{w.keys[key], e.Prev}
			if e.Lineage == nil && w.witness.entries[prev].Live() {
				begin, end := firstPosition(w.witness.erasable[prev]), firstPosition(l.at+1)
				erasures = append(erasures, linear.Txn{Begin: begin, End: end, Writes: []linear.Write{{Key: key}}})
			}
			e = w.witness.entries[prev]
		}
	}
	return erasures
}

// visibleValue returns the value that a client may receive with the rev of e, or "". If e is an
// intent, that is the last value before it: a get that finds an intent instead of a read lock
// returns the old value with the rev of the lock.
func (x *witness) visibleValue(key paxos.Key, e *paxos.Entry) paxos.Value {
	for e.IsIntent() && e.Lineage != nil {
		e = x.entries[keyBallot{key, e.Prev}]
	}
	if e.IsIntent() {
		return ""
	}
	return e.Value
}

// checkIntentIndex checks that the acceptor's index has exactly the intents and records that it
// stores.
func (l *incarnation) checkIntentIndex(indexed map[paxos.Key]*paxos.Entry) {
	for _, key := range l.w.storedKeys() {
		stored := l.n.Acceptor.Entry(key)
		if (stored.IsIntent() || indexed[key] != nil) && !sameEntry(stored, indexed[key]) {
			l.w.fail("a wrong index of intents", "%s stores %s of %s, and its index has %s", l.id, stored, key, indexed[key])
		}
	}
}

// remainingIntent describes an intent or a record that a node stores, or returns nil.
func (w *world) remainingIntent() reason {
	if w.txns == nil {
		return nil
	}
	for _, key := range w.storedKeys() {
		for _, h := range w.hosts {
			if e := h.running.n.Acceptor.Entry(key); e.IsIntent() {
				return because("%s still stores the intent or record %s of %s", h.running.id, e, key)
			}
		}
	}
	return nil
}
