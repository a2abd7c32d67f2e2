package sim

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// outcome is the result of a call, as its client sees it.
type outcome uint8

const (
	open    outcome = iota // no result yet
	found                  // a live entry
	absent                 // not found
	unknown                // canceled, lost with its node, or indeterminate
	never                  // canceled before any accept, so it cannot take effect
)

// String returns the name of the outcome.
func (o outcome) String() string {
	return [...]string{"open", "found", "absent", "unknown", "never"}[o]
}

// call is one put, get, swap or delete of a client, with its result. begin and end are positions in
// the global order of invocations and returns. beginAt and endAt are simulated times.
type call struct {
	w      *world
	client *client
	put    bool
	key    paxos.Key
	value  paxos.Value
	ties   []paxos.Tie
	on     *incarnation
	op     paxos.OpID
	// over is the call that found the entry that a swap or a delete expects. A swap also has put
	// set.
	over *call
	// needsValue keeps the call from using paxos.Request.WithoutValue.
	needsValue bool
	// lock is the request that a put belongs to, or nil.
	lock *lockRequest
	// attempts counts those of a put that its client retries on other nodes. window is that of
	// the current attempt, and earlier covers those that were abandoned.
	attempts        int
	window, earlier paxos.Window
	// sent is the last ballot at which the witness saw a put propose its entry.
	sent paxos.Ballot

	begin, end     uint64
	beginAt, endAt int64
	outcome        outcome
	// fast is set if its entry was sent with the Prepare.
	fast    bool
	got     paxos.Value
	rev     paxos.Rev
	mine    bool
	cluster paxos.ClusterID
	// lost is the entry of a result of the kind paxos.Damaged.
	lost *paxos.Entry
	// onClose, unless nil, is called once the call has its outcome.
	onClose func()
}

// String formats the call and its result.
func (c *call) String() string {
	name := "get"
	if c.put {
		name = fmt.Sprintf("put %s%s", c.value, showTies(c.ties))
	}
	if c.over != nil && c.put {
		name = fmt.Sprintf("swap %s for %s%s", c.over.got, c.value, showTies(c.ties))
	} else if c.over != nil {
		name = fmt.Sprintf("delete %s (done: %t)", c.over.got, c.mine)
	}
	s := fmt.Sprintf("%s %s on %s [%d, %d]: %s", name, c.key, c.on.id, c.beginAt, c.endAt, c.outcome)
	if c.outcome == found {
		s += fmt.Sprintf(" %s rev %s mine=%t", c.got, c.rev, c.mine)
	}
	return s
}

// client makes sequential calls on one key.
type client struct {
	w    *world
	key  paxos.Key
	left int
	// timeout is when it cancels a call, in milliseconds; 0 means never.
	timeout int64
	// heldRev is the rev of its last tied entry.
	heldRev paxos.Rev
}

func (w *world) startClients() {
	for _, k := range w.keys {
		for range w.opt.Clients {
			c := &client{w: w, key: k, left: w.opt.Calls}
			if w.cli.IntN(2) == 0 && w.opt.Profile != Churn {
				c.timeout = between(w.cli, 20, 300)
			}
			w.clients = append(w.clients, c)
			w.pending++
			c.scheduleNext()
		}
	}
}

// scheduleNext schedules the client's next call after a random delay.
func (c *client) scheduleNext() {
	pause := max(2, c.w.opt.Duration/int64(c.w.opt.Calls))
	c.w.after(between(c.w.cli, 1, pause), c.next)
}

// next starts the client's next call on a random node. Sometimes it first releases its last tied
// entry.
func (c *client) next() {
	if c.left == 0 {
		c.w.pending--
		return
	}
	l := c.w.hosts[c.w.cli.IntN(len(c.w.hosts))].running
	if l == nil || l.paused {
		c.scheduleNext()
		return
	}
	c.left--
	if !c.heldRev.IsZero() && c.w.seq%4 == 0 { // not random, so that the other random draws are unaffected
		if r := l.release(c.key, c.heldRev); c.timeout > 0 {
			l.after(c.timeout/8, r.cancel)
		}
		c.heldRev = paxos.Rev{}
	}
	k := c.drawSwap(l)
	if k == nil {
		k = c.drawCall(l)
	}
	if k.writes() && c.w.opt.retries() {
		k.register()
		k.attempt()
		return
	}
	k.start()
	if c.timeout > 0 {
		l.after(c.timeout, k.cancel)
	}
}

// drawCall returns a put or a get.
func (c *client) drawCall(l *incarnation) *call {
	put := c.w.cli.Float64() < c.w.opt.Puts
	k := &call{w: c.w, client: c, put: put, key: c.key, on: l}
	if put {
		c.w.stats.Puts++
		k.value = paxos.Value(fmt.Sprintf("v%d", len(c.w.calls)))
		if c.w.cli.Float64() < c.w.opt.Tied {
			k.ties = c.w.drawTies(c.key)
		}
		if c.w.opt.Silence > 0 && c.w.cli.IntN(3) > 0 {
			at := l.drawHolderNode()
			k.ties = []paxos.Tie{{Kind: paxos.TieNode, Node: at.name, Creation: at.creation}}
		}
		if c.w.opt.Swaps > 0 {
			k.ties = c.w.drawSwapTies(l, k.ties)
		}
		c.w.puts[k.value] = k
	}
	return k
}

// register adds the call to the history and to the operations of its node.
func (c *call) register() {
	w := c.w
	w.seq++
	c.begin, c.beginAt, c.endAt = w.seq, w.now, -1
	w.calls = append(w.calls, c)
	w.stats.Calls++
	c.on.nextOp++
	c.op = c.on.nextOp
	c.on.ops[c.op] = c
	w.tracef("call %s", c)
}

// start registers the call and starts it on its node.
func (c *call) start() {
	c.register()
	c.on.do(func(out *paxos.Output) { c.on.n.Start(c.on.clockNow(), c.op, c.request(), out) })
}

// cancel cancels a call whose client has timed out.
func (c *call) cancel() {
	if c.outcome != open {
		return
	}
	sent := false
	c.on.do(func(out *paxos.Output) { sent = c.on.n.Cancel(c.on.clockNow(), c.op, out) })
	delete(c.on.ops, c.op)
	c.w.stats.Cancelled++
	switch {
	case sent && !c.writes():
		c.w.fail("a get reported a change", "%s", c)
	case sent:
		c.on.mustSettle(c.key, c.sent)
	case c.writes():
		c.close(never)
		return
	}
	c.close(unknown)
}

// abort closes a call with an unknown outcome, because its node or proposer has stopped.
func (c *call) abort() {
	if c.attempts > 0 {
		c.abandon() // its request may still be in flight
	}
	c.close(unknown)
}

// close records the outcome of a call, and schedules the client's next one.
func (c *call) close(o outcome) {
	w := c.w
	w.seq++
	c.end, c.endAt, c.outcome = w.seq, w.now, o
	w.tracef("end  %s", c)
	if c.client != nil {
		c.client.scheduleNext()
	}
	if c.lock != nil {
		c.lock.onPutEnded(c)
	}
	if c.onClose != nil {
		c.onClose()
	}
}

// callsInFlight returns the open calls on an incarnation, oldest first.
func (w *world) callsInFlight(l *incarnation) []*call {
	var cs []*call
	for _, c := range w.calls {
		if c.on == l && c.outcome == open {
			cs = append(cs, c)
		}
	}
	return cs
}

// onResult checks and records the result of an operation.
func (l *incarnation) onResult(r paxos.Result) {
	if taken := l.store.takeResult(r); taken {
		return
	}
	if g, ok := l.reads[r.Op]; ok {
		delete(l.reads, r.Op)
		l.onWatchedGet(g, r)
		return
	}
	if l.releases[r.Op] {
		delete(l.releases, r.Op)
		l.endSurvey(r)
		return
	}
	c := l.ops[r.Op]
	if c == nil {
		l.w.fail("an answer to nobody", "%s got %v", l.id, r)
		return
	}
	delete(l.ops, r.Op)
	c.cluster = l.cluster
	if r.Kind == paxos.Damaged {
		c.onDamaged(r)
		return
	}
	r.Entry = l.w.wholeResult(c.key, r.Entry, l.w.opt.omitsValue(c.op))
	c.checkSettledFirst(r)
	switch r.Kind {
	case paxos.Found:
		c.got, c.rev, c.mine = r.Entry.Value, r.Entry.Rev, r.Mine
		tied := c.client != nil && len(r.Entry.Ties) > 0
		if tied && c.mine {
			c.client.heldRev = c.rev
		}
		if c.over != nil {
			c.onSwapped(r.Entry)
		}
		if tied && (c.mine || c.over == nil && slices.Equal(c.ties, r.Entry.Ties)) { // the entry may be from an earlier put
			l.addHolder(c, r.Entry.Ties)
		}
		c.close(found)
		l.w.witness.answered(c)
		return
	case paxos.NotFound:
		c.mine = r.Mine
		if c.put && c.over == nil {
			l.w.fail("a put answered not found", "%s", c)
		}
		c.close(absent)
	case paxos.Indeterminate:
		l.w.stats.Indeterminate++
		if !c.writes() {
			l.w.fail("a get answered indeterminate", "%s", c)
		}
		c.close(unknown)
	case paxos.Full:
		c.onFull()
	case paxos.Refused:
		c.onRefused(r.Sent)
	case paxos.Expired:
		if c.attempts == 0 {
			l.w.fail("a put without a window expired", "%s", c)
		}
		l.w.stats.Expired++
		l.w.after(1, func() {
			if c.outcome == open && c.on == l && c.op == r.Op {
				c.retry(r.Sent)
			}
		})
	default:
		l.w.fail("an answer of no kind", "%s: %v", c, r)
	}
}

// onRefused checks and records a call that the younger of two clusters has refused. isRetry is set
// if an earlier attempt may still take effect.
func (c *call) onRefused(isRetry bool) {
	if !c.writes() || c.w.clusters() == 1 {
		c.w.fail("a refusal without an older cluster", "%s", c)
	}
	if isRetry {
		c.close(unknown)
	} else {
		c.close(never)
	}
}
