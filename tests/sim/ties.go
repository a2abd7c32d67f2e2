package sim

import (
	"fmt"
	"math"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// pid is a process that keys are tied to.
type pid struct {
	subject string
	on      *incarnation
	diedAt  int64 // math.MaxInt64 while it lives
}

// clockJump is a change of a clock.
type clockJump struct {
	host   *host
	at     int64
	offset int64
}

const neverAt = math.MaxInt64

// drawTies ties a put to one thing, sometimes to two.
func (w *world) drawTies(key paxos.Key) []paxos.Tie {
	if w.opt.Profile.onlyProcessTies() {
		return []paxos.Tie{w.drawPID(w.anyHost().running)} // nothing that lasts
	}
	var gs []paxos.Tie
	for range 1 + w.cli.IntN(5)/4 {
		if g, ok := w.drawTie(key); ok && !slices.Contains(gs, g) {
			gs = append(gs, g)
		}
	}
	return gs
}

func (w *world) drawTie(key paxos.Key) (paxos.Tie, bool) {
	h := w.hosts[w.cli.IntN(len(w.hosts))]
	if h.running == nil {
		h = w.anyHost()
	}
	switch w.cli.IntN(5) {
	case 0:
		return paxos.Tie{Kind: paxos.TieNode, Node: h.name, Creation: h.running.creation}, true
	case 1:
		return paxos.Tie{Kind: paxos.TieTime, Deadline: h.clockNow() + between(w.cli, -10, 250)}, true
	case 2:
		return w.drawKeyTie(key)
	}
	return w.drawPID(h.running), true
}

// anyHost returns a host that is up. There is one, because the caller runs on it.
func (w *world) anyHost() *host {
	return w.hosts[slices.IndexFunc(w.hosts, func(h *host) bool { return h.running != nil })]
}

// drawPID returns a process of a node. Some are shared by several keys, and some have
// already ended.
func (w *world) drawPID(l *incarnation) paxos.Tie {
	var p *pid
	if n := len(w.pids); n > 0 && w.cli.IntN(3) == 0 {
		p = w.pids[w.cli.IntN(n)]
	} else {
		p = &pid{subject: fmt.Sprintf("p%d", n), on: l, diedAt: neverAt}
		w.pids = append(w.pids, p)
	}
	return paxos.Tie{Kind: paxos.TiePID, Subject: p.subject, Node: p.on.name, Creation: p.on.creation}
}

// drawKeyTie ties a key to an entry of another key that a client has seen.
func (w *world) drawKeyTie(key paxos.Key) (paxos.Tie, bool) {
	for i := len(w.calls) - 1; i >= 0; i-- {
		if c := w.calls[i]; c.outcome == found && c.key != key {
			return paxos.Tie{Kind: paxos.TieKey, Subject: string(c.key), Rev: c.rev}, true
		}
	}
	return paxos.Tie{}, false
}

// killPID ends a process. The nodes that observe it and are connected to it notice that,
// each at its own time.
func (w *world) killPID() bool {
	if len(w.pids) == 0 {
		return false
	}
	p := w.pids[w.flt.IntN(len(w.pids))]
	if w.opt.Profile.onlyProcessTies() {
		p = w.pids[len(w.pids)-1-w.flt.IntN(min(3, len(w.pids)))]
	}
	if p.diedAt != neverAt {
		return false
	}
	w.tracef("%s dies", p.subject)
	p.diedAt = w.now
	for _, h := range w.hosts {
		if l := h.running; l != nil {
			for _, g := range l.monitored {
				if g.Subject == p.subject {
					l.after(between(w.net, 1, 30), func() { l.checkProcess(g) })
				}
			}
		}
	}
	return true
}

func (w *world) pidOf(g paxos.Tie) *pid {
	for _, p := range w.pids {
		if p.subject == g.Subject {
			return p
		}
	}
	return nil
}

// onMonitorChange starts or stops to observe a tie.
func (l *incarnation) onMonitorChange(x paxos.MonitorChange) {
	switch i := slices.Index(l.monitored, x.Tie); {
	case x.Off && i >= 0:
		l.monitored = slices.Delete(l.monitored, i, i+1)
	case x.Off, i >= 0:
		l.w.fail("a watch out of order", "%s: %v off=%t", l.id, x.Tie, x.Off)
	default:
		l.monitored = append(l.monitored, x.Tie)
		l.after(between(l.w.net, 1, 30), func() { l.checkProcess(x.Tie) })
	}
}

// checkProcess finds out whether a process has ended, if this node is connected to its node.
func (l *incarnation) checkProcess(g paxos.Tie) {
	p := l.w.pidOf(g)
	if here := p.on == l || l.identified[p.on.index] == p.on; here && p.diedAt != neverAt {
		l.reportGone(g)
	}
}

func (l *incarnation) reportGone(g paxos.Tie) {
	if slices.Contains(l.monitored, g) {
		l.w.tracef("%s sees that %s is gone", l.id, showTie(g))
		l.do(func(out *paxos.Output) { l.n.Gone(l.clockNow(), []paxos.Tie{g}, out) })
	}
}

// goneSince is the truth about a tie: when it was gone for good, in simulated
// milliseconds, or neverAt. A deadline is never gone, whatever one clock shows.
func (w *world) goneSince(g paxos.Tie) int64 {
	switch g.Kind {
	case paxos.TiePID:
		p := w.pidOf(g)
		return min(p.diedAt, w.nodeRestartedAt(g))
	case paxos.TieNode:
		return w.nodeRestartedAt(g)
	case paxos.TieTime:
		return neverAt
	}
	return w.witness.replacedSince(paxos.Key(g.Subject), g.Rev)
}

// nodeRestartedAt is when a later life of a tie's node began.
func (w *world) nodeRestartedAt(g paxos.Tie) int64 {
	at := int64(neverAt)
	for _, l := range w.witness.incarnations {
		if l.name == g.Node && l.creation > g.Creation {
			at = min(at, l.startedAt)
		}
	}
	return at
}

// clockReached says whether the clock of a host has ever shown a deadline.
func (w *world) clockReached(h *host, deadline int64) bool {
	for i, j := range w.clockJumps {
		if j.host != h {
			continue
		}
		until := w.now
		for _, k := range w.clockJumps[i+1:] {
			if k.host == h {
				until = k.at
				break
			}
		}
		if w.opt.Clock+until+j.offset >= deadline {
			return true
		}
	}
	return false
}

// earliestDeadline is the first of several ties that is one, if there is any; only says that all
// are.
func earliestDeadline(gs []paxos.Tie) (at int64, any, only bool) {
	at, only = neverAt, true
	for _, g := range gs {
		if g.Kind == paxos.TieTime {
			at, any = min(at, g.Deadline), true
		} else {
			only = false
		}
	}
	return at, any, only
}

// overdue says whether a quorum of members have clocks that show a deadline now.
func (w *world) overdue(gs []paxos.Tie, c *paxos.Config) bool {
	at, any, _ := earliestDeadline(gs)
	n := 0
	for _, s := range c.Seats {
		if h := w.hostOf(s.Node.Name); any && h.clockNow() >= at {
			n++
		}
	}
	return n >= c.Quorum()
}

// mayBeGone says whether a node may truthfully report that one of several ties is gone.
// If a cluster was lost, entries that keys were tied to may be lost with it, so the truth
// is not known.
func (w *world) mayBeGone(gs []paxos.Tie) bool {
	return w.anyGoneSince(gs) <= w.now || tiedToKey(gs) && w.clusters() > 1
}

func tiedToKey(gs []paxos.Tie) bool {
	return slices.ContainsFunc(gs, func(g paxos.Tie) bool { return g.Kind == paxos.TieKey })
}

// anyGoneSince is when one of several ties was first gone.
func (w *world) anyGoneSince(gs []paxos.Tie) int64 {
	at := int64(neverAt)
	for _, g := range gs {
		at = min(at, w.goneSince(g))
	}
	return at
}
