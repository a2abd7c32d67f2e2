package sim

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/linear"
)

// A history has the clients' operations on one key. Erasures are not client calls: an entry may be
// erased from the moment at which one of its ties is gone, or at which an erasure was proposed that
// the witness found justified. A put with an unknown outcome never returns. It counts if a client
// has seen its value, and can otherwise be ordered last.

// history returns the operations on a key in the order of their invocations, and the values in the
// order of their revs. It also checks that revs and values correspond one to one.
func (w *world) history(key paxos.Key) (acts []linear.Op, values []linear.Written) {
	revs := make(map[paxos.Value]paxos.Rev)
	for _, c := range w.calls {
		if c.key != key || c.outcome != found {
			continue
		}
		if rev, ok := revs[c.got]; ok && rev != c.rev {
			w.fail("one put took effect twice", "%s, seen before as %s", c, rev)
		}
		revs[c.got] = c.rev
	}
	for v, rev := range revs {
		p := w.puts[v]
		switch {
		case p == nil || p.key != key:
			w.fail("a value that nobody put", "%s of %s", v, key)
			return nil, nil
		case p.outcome == never:
			w.fail("a put took effect that had sent nothing", "%s", p)
		}
		at := w.witness.erasableAt(keyBallot{key, rev}, revs)
		values = append(values, linear.Written{Value: v, Rev: rev, Erasable: at})
	}
	slices.SortFunc(values, func(a, b linear.Written) int {
		return cmp.Or(a.Rev.Compare(b.Rev), cmp.Compare(a.Value, b.Value))
	})
	for i := 1; i < len(values); i++ {
		if values[i].Rev == values[i-1].Rev {
			w.fail("two values of one rev", "%s and %s of %s", values[i-1].Value, values[i].Value, key)
		}
	}
	for _, c := range w.calls {
		if a, ok := c.act(revs); ok && c.key == key {
			acts = append(acts, a)
		}
	}
	return acts, values
}

// act returns the operation of a call for the history, if the call is known to have had an effect.
func (c *call) act(seen map[paxos.Value]paxos.Rev) (linear.Op, bool) {
	a := linear.Op{Call: c, Begin: c.begin, End: c.end, BeginAt: c.beginAt, EndAt: c.endAt}
	if _, created := seen[c.value]; c.over != nil && (c.mine || created) {
		a.Over = c.over.got
	}
	switch c.outcome {
	case found:
		a.Value, a.Create = c.got, c.put && c.got == c.value
		return a, true
	case absent:
		return a, true
	}
	if _, ok := seen[c.value]; c.put && ok {
		a.Value, a.Create, a.End, a.EndAt = c.value, true, linear.Open, linear.Never
		return a, true
	}
	return linear.Op{}, false
}

// checkHistories checks that the history of each key is linearizable.
func (w *world) checkHistories() {
	if w.txns != nil {
		w.checkTransactions()
	}
	for _, k := range w.keys {
		if k == nameKey || k == conditionalKey { // their puts are not recorded; the witness checks them
			continue
		}
		acts, values := w.history(k)
		if w.violation != nil {
			return
		}
		if why := linear.Check(acts, values); why != "" {
			w.fail("not linearizable", "key %s: %s", k, why)
		}
		if w.violation == nil && linear.Porcupine(acts, values, 0) != linear.Ok {
			w.fail("not linearizable, says porcupine", "key %s", k)
		}
	}
}

// checkAgreement is the weaker check for schedules with more than one cluster, as after a
// re-bootstrap. Within each cluster a rev has one value, and no result has a lower rev than an
// earlier result.
func (w *world) checkAgreement() {
	type revOf struct {
		chainOf
		rev paxos.Rev
	}
	values := make(map[revOf]paxos.Value)
	for _, c := range w.calls {
		if c.outcome != found {
			continue
		}
		k := revOf{chainOf{c.cluster, c.key}, c.rev}
		if v, ok := values[k]; ok && v != c.got {
			w.fail("two values of one rev", "%s, and %s before", c, v)
		}
		values[k] = c.got
		for _, d := range w.calls {
			if d.outcome == found && d.key == c.key && d.cluster == c.cluster && d.end < c.begin && c.rev.Less(d.rev) {
				w.fail("an erased rev came back", "%s, after %s", c, d)
			}
		}
	}
}
