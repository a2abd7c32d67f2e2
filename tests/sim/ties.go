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
	diedAt  int64 // neverAt while it runs
}

// clockJump records that a host's clock has this offset from a time on.
type clockJump struct {
	host   *host
	at     int64
	offset int64
}

const neverAt = math.MaxInt64

// drawTies draws one tie for a put, and sometimes two.
func (w *world) drawTies(key paxos.Key) []paxos.Tie {
	if w.opt.Profile.onlyProcessTies() {
		return []paxos.Tie{w.drawPID(w.anyHost().running)} // no long-lived ties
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

// drawPID returns a tie to a process. Some processes are shared by several keys, and some have
// already exited.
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
			return paxos.Tie{Kind: paxos.TieKey, Subject: string(c.key), Rev: c.since()}, true
		}
	}
	return paxos.Tie{}, false
}

// killPID exits a random process.
func (w *world) killPID() bool {
	if len(w.pids) == 0 {
		return false
	}
	p := w.pids[w.flt.IntN(len(w.pids))]
	if w.opt.Profile.onlyProcessTies() {
		p = w.pids[len(w.pids)-1-w.flt.IntN(min(3, len(w.pids)))]
	}
	return w.exit(p)
}

// exit exits a process, and reports whether it was running. Each connected node that monitors it
// detects that after its own delay.
func (w *world) exit(p *pid) bool {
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

// onMonitorChange starts or stops a process monitor.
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

// checkProcess reports the exit of a monitored process to the node, if it is connected to the node
// of the process.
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

// goneSince returns the ground truth about a tie: the simulated time from which it is gone, or
// neverAt. A deadline is only ever suspected, never gone.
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

// nodeRestartedAt returns when a later incarnation of a tie's node started, or neverAt.
func (w *world) nodeRestartedAt(g paxos.Tie) int64 {
	at := int64(neverAt)
	for _, l := range w.witness.incarnations {
		if l.name == g.Node && l.creation > g.Creation {
			at = min(at, l.startedAt)
		}
	}
	return at
}

// clockReached reports whether the clock of a host has ever reached a deadline.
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

// earliestDeadline returns the earliest deadline among ties. any reports whether there is one, and
// only whether all ties are deadlines.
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

// overdue reports whether the clocks of a quorum have now reached a deadline among the ties.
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

// mayBeGone reports whether a node may truthfully report one of the ties as gone. After the loss of
// a cluster, the entry of a key tie may have been lost with it, so such a report cannot be checked.
func (w *world) mayBeGone(gs []paxos.Tie) bool {
	return w.anyGoneSince(gs) <= w.now || tiedToKey(gs) && w.clusters() > 1
}

func tiedToKey(gs []paxos.Tie) bool {
	return slices.ContainsFunc(gs, func(g paxos.Tie) bool { return g.Kind == paxos.TieKey })
}

// anyGoneSince returns the earliest time from which one of the ties is gone, or neverAt.
func (w *world) anyGoneSince(gs []paxos.Tie) int64 {
	at := int64(neverAt)
	for _, g := range gs {
		at = min(at, w.goneSince(g))
	}
	return at
}
