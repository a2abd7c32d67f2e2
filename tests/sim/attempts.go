package sim

import "github.com/paxoskv/paxoskv/internal/paxos"

// This file has the clients that retry a put on another node, as the Erlang client and the
// command line do. The abandoned attempt keeps running, or has not even reached its node yet.

// maxAttempts is how many attempts a put makes before its client cancels it.
const maxAttempts = 4

// retries reports whether the clients of a schedule retry puts on other nodes.
func (o Options) retries() bool { return o.Seed%4 == 3 && !o.HasHolders }

// attempt starts the next attempt of a put on c.on, in a window above those of the earlier
// attempts. One request in three is delayed on its way to the node.
func (c *call) attempt() {
	w, l := c.w, c.on
	c.attempts++
	from := max(l.n.Counter(), uint64(max(l.clockNow(), 0))*1000, c.earlier.To)
	c.window = paxos.Window{From: from, To: from + [...]uint64{3, 30_000, 1_000_000}[w.cli.IntN(3)]}
	r := c.request()
	op, delayed := c.op, w.cli.IntN(3) == 0
	w.tracef("attempt %d of %s: %v, earlier %v", c.attempts, c, r.Window, r.Earlier)
	start := func() { l.do(func(out *paxos.Output) { l.n.Start(l.clockNow(), op, r, out) }) }
	if delayed {
		l.after(between(w.cli, 1, 400), start)
	} else {
		start()
	}
	w.after(between(w.cli, 5, 150), func() {
		if c.outcome == open && c.on == l && c.op == op {
			c.abandon()
			c.retry(true)
		}
	})
}

// abandon stops waiting for the current attempt. Its node does not learn of that.
func (c *call) abandon() {
	delete(c.on.ops, c.op)
	c.on.releases[c.op] = true // no client waits for these results
}

// retry continues a put whose attempt has no definite result. sent means that the attempt may take
// effect.
func (c *call) retry(sent bool) {
	w := c.w
	if sent && c.earlier.IsZero() {
		c.earlier = c.window
	} else if sent {
		c.earlier.To = c.window.To
	}
	l := w.hosts[w.cli.IntN(len(w.hosts))].running
	switch {
	case l != nil && !l.paused && c.attempts < maxAttempts:
		w.stats.Retries++
		l.nextOp++
		c.on, c.op = l, l.nextOp
		l.ops[c.op] = c
		c.attempt()
	case c.earlier.IsZero():
		c.close(never)
	default:
		c.close(unknown)
	}
}
