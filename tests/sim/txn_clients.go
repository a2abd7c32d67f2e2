package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/linear"
)

// txnClient makes sequential calls in a schedule with transactions.
type txnClient struct {
	w    *world
	left int
	// draw sets the work of its next call.
	draw func(*txnCall)
	// pause is the longest time between two calls, and timeout, unless 0, is when it cancels one.
	pause, timeout int64
}

// txnCall is a transaction or a request on one key. Only its goroutine accesses it while it runs.
type txnCall struct {
	// Txn is what the call has observed and written.
	linear.Txn
	number int
	on     *incarnation
	keys   []paxos.Key
	run    func(context.Context) error
	err    error
	// received has the entries that it has read or created, by the index of their keys.
	received map[int]*paxos.Entry
	// plans counts the calls of a transaction's plan.
	plans int
}

// String formats the call and its result.
func (c *txnCall) String() string {
	return fmt.Sprintf("call %d on %s: if %v write %v, %d plans, error %v", c.number, c.on.id, c.Conditions, c.Writes, c.plans, c.err)
}

func (w *world) startTxnClients() {
	if w.txns == nil {
		return
	}
	w.runTimers()
	for range w.opt.Transactors {
		w.startTxnClient(w.opt.Calls, (*txnCall).drawTransaction)
	}
	for range w.opt.PlainClients {
		w.startTxnClient(3*w.opt.Calls, (*txnCall).drawRequest)
	}
}

func (w *world) startTxnClient(calls int, draw func(*txnCall)) {
	c := &txnClient{w: w, left: calls, draw: draw, pause: max(2, w.opt.Duration/int64(calls))}
	if w.cli.IntN(2) == 0 {
		c.timeout = between(w.cli, 20, 500)
	}
	w.pending++
	c.scheduleNext()
}

func (c *txnClient) scheduleNext() { c.w.after(between(c.w.cli, 1, c.pause), c.next) }

// next starts the client's next call on a random node, unless the faults have healed.
func (c *txnClient) next() {
	w := c.w
	if c.left == 0 || !w.faulty {
		w.pending--
		return
	}
	l := w.hosts[w.cli.IntN(len(w.hosts))].running
	if l == nil || l.paused {
		c.scheduleNext()
		return
	}
	c.left--
	cancel := l.startTxnCall(c.draw, c.scheduleNext)
	if c.timeout > 0 {
		l.after(c.timeout, cancel)
	}
}

// startTxnCall starts the call that prepare defines, and adds it to the history.
func (l *incarnation) startTxnCall(prepare func(*txnCall), onReturn func()) (cancel func()) {
	w := l.w
	c := &txnCall{number: len(w.txns.calls), on: l, keys: w.keys[:w.opt.Keys], received: make(map[int]*paxos.Entry)}
	c.Begin = w.nextPosition()
	w.txns.calls = append(w.txns.calls, c)
	w.stats.Calls++
	w.pending++
	prepare(c)
	w.tracef("call %d begins on %s", c.number, l.id)
	return w.txns.goroutines.start(func(ctx context.Context) { c.err = c.run(ctx) }, func() {
		c.close()
		onReturn()
	})
}

// close records the result of a call.
func (c *txnCall) close() {
	w := c.on.w
	w.pending--
	c.End, c.IsUnknown = w.nextPosition(), errors.Is(c.err, status.ErrIndeterminate)
	w.tracef("end of %s", c)
	if c.err != nil && !c.IsUnknown {
		c.Conditions, c.Writes = nil, nil
		isInjected := func(cause error) bool { return errors.Is(c.err, cause) }
		if !slices.ContainsFunc([]error{context.Canceled, errCrashed, errTieEnded, errDamaged}, isInjected) {
			w.fail("an error without a fault", "%s", c)
		}
	}
	for key := range c.keys {
		if e, ok := c.received[key]; ok {
			c.onReceived(key, e)
		}
	}
	c.count()
}

// onReceived checks an entry that a call has received, and shares it with the other clients. A
// client may rely on the entry that it has put, and must not lose it because of an intent.
func (c *txnCall) onReceived(key int, e *paxos.Entry) {
	l := c.on
	l.w.txns.seen[key] = e
	if e.IsIntent() {
		l.w.fail("a client received an intent", "%s", c)
	}
	if e != nil && e.Value == c.newValue(key) && e.Lineage == nil {
		l.run(func() { l.addHolder(&call{key: c.keys[key], rev: e.Rev}, e.Ties) })
	}
}

// newValue returns the value that the call writes to a key. Each plan has its own.
func (c *txnCall) newValue(key int) paxos.Value {
	return paxos.Value(fmt.Sprintf("v%d.%d.%d", c.number, c.plans, key))
}

// recordRead records that a key has the entry e, which may be nil.
func (c *txnCall) recordRead(key int, e *paxos.Entry) {
	c.received[key] = e
	c.Conditions = append(c.Conditions, hasEntry(key, e))
}

func hasEntry(key int, e *paxos.Entry) linear.Condition {
	if e == nil {
		return linear.Condition{Key: key}
	}
	return linear.Condition{Key: key, Value: e.Value}
}

// drawTies returns the ties of a new entry. It has some, because a permanent key never changes.
func (c *txnCall) drawTies(key int) []paxos.Tie {
	w := c.on.w
	if w.cli.Float64() >= w.opt.Tied {
		return []paxos.Tie{paxos.Mutable}
	}
	if ties := w.drawTies(c.keys[key]); len(ties) > 0 {
		return ties
	}
	if other := w.cli.IntN(len(c.keys)); other != key && w.txns.seen[other] != nil {
		return []paxos.Tie{{Kind: paxos.TieKey, Subject: string(c.keys[other]), Rev: w.txns.seen[other].Since()}}
	}
	return []paxos.Tie{paxos.Mutable}
}
