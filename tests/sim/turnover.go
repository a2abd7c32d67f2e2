package sim

import (
	"fmt"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file has the workload that puts keys with new names and deletes them, as locks and sessions
// do. Unlike the other clients, it leaves a new tombstone each time.

// turnoverTimeout is when a call of this workload is canceled and repeated, in milliseconds.
const turnoverTimeout = 250

// turnover creates the keys of that workload.
type turnover struct {
	w *world
	// created counts the keys, and running those that are not finished.
	created, running int
	// via is the only node that gets the calls, or nil.
	via *incarnation
	// isPaused keeps runWhile from putting keys.
	isPaused bool
}

// lacksDeletes reports whether some nodes run a release without deletes. The keys then expire.
func (o *Options) lacksDeletes() bool { return o.Released > 0 || o.Downgrades > 0 }

// put puts a key with a new name, and calls done with the call that has found its entry.
func (t *turnover) put(done func(*call)) {
	key := paxos.Key(fmt.Sprint("x-new", t.created))
	t.created++
	t.w.keys = append(t.w.keys, key)
	t.repeat(func() *call {
		c := &call{put: true, key: key, ties: []paxos.Tie{paxos.Mutable}, value: paxos.Value(fmt.Sprint("v", len(t.w.calls)))}
		if t.w.opt.lacksDeletes() {
			c.ties = []paxos.Tie{deadlineTie(t.w.opt.Clock + t.w.now)}
		}
		t.w.puts[c.value] = c
		return c
	}, found, done)
}

// delete deletes the entry that a call has found.
func (t *turnover) delete(over *call) {
	if t.w.opt.lacksDeletes() {
		return
	}
	t.repeat(func() *call { return &call{key: over.key, over: over} }, absent, func(*call) {})
}

// repeat starts the calls that next returns, until one has the wanted outcome.
func (t *turnover) repeat(next func() *call, wanted outcome, done func(*call)) {
	w := t.w
	var attempt func()
	attempt = func() {
		l := t.node()
		if l == nil {
			w.after(10, attempt)
			return
		}
		c := next()
		c.w, c.on = w, l
		c.onClose = func() {
			if c.outcome != wanted && (c.outcome != found || c.over == nil) {
				w.after(between(w.cli, 10, 50), attempt)
				return
			}
			w.after(1, func() {
				done(c)
				t.running--
				w.pending--
			})
		}
		c.start()
		l.after(turnoverTimeout, c.cancel)
	}
	t.running++
	w.pending++
	attempt()
}

// node returns the node for the next call, or nil if the one that it has drawn does not serve.
func (t *turnover) node() *incarnation {
	if t.via != nil {
		return t.via
	}
	l := t.w.hosts[t.w.cli.IntN(len(t.w.hosts))].running
	if l == nil || l.paused || !l.n.Member.Serves() {
		return nil
	}
	return l
}

// runWhile puts a key after each interval, unless two are unfinished, for as long as continues
// returns true. It deletes each key again, apart from a few of the first.
func (t *turnover) runWhile(interval int64, continues func() bool) {
	var next func()
	next = func() {
		if !continues() {
			return
		}
		if t.running < 2 && !t.isPaused {
			stays := t.created < 10 && t.created%3 == 0
			t.put(func(c *call) {
				if !stays {
					t.delete(c)
				}
			})
		}
		t.w.after(interval, next)
	}
	next()
}

// putUnevenly puts three keys through a writer, and deletes one. If the quorum allows it, a lagging
// member misses a put and the delete.
func (t *turnover) putUnevenly(writer, lagging *host) {
	w := t.w
	var first *call
	t.via = writer.running
	t.put(func(c *call) { first = c })
	t.put(func(*call) {})
	t.await()
	if w.violation != nil {
		return
	}
	isSpared := len(w.witness.latest.Seats) == w.witness.latest.Quorum()
	setLinks := func(open bool) {
		for _, h := range w.hosts {
			w.setLink(h, lagging, open || isSpared || h == lagging)
		}
		w.hideDisconnects = !open // a reconnection would start a pass
	}
	setLinks(false)
	t.put(func(*call) {})
	t.delete(first)
	t.await()
	t.via = nil
	setLinks(true)
}

// await waits until no key is unfinished.
func (t *turnover) await() {
	if !t.w.await(progressTimeout, func() bool { return t.running == 0 }) {
		t.w.fail("no progress", "%d new keys are not written", t.running)
	}
}
