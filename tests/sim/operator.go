package sim

import (
	"fmt"
	"slices"
	"strings"
)

// This file has an operator who follows docs/operating: it starts and stops nodes and requests
// resizes, and sees only what the doctor shows.

const (
	// operatorInterval is the time between two actions of the operator, in milliseconds. Within it
	// the nodes detect a changed connection.
	operatorInterval = 100
	// operatorPatience is after how many intervals without a quorum it takes the next remedy.
	operatorPatience = 4
)

// A goal is a cluster that an operator wants.
type goal struct {
	// members has the names of the members, one letter each.
	members string
	// vacated is the number of further seats, which the members have to vacate.
	vacated int
}

func (g goal) size() int { return len(g.members) + g.vacated }

func (g goal) has(h *host) bool { return strings.Contains(g.members, h.name) }

// operator leads the cluster to its goal.
type operator struct {
	w    *world
	goal goal
	// failed has the hosts that it does not start while there is a quorum: their machines are lost.
	failed []*host
	// stopping has the nodes that it has asked to stop.
	stopping []*incarnation
	// withoutQuorum counts the intervals since it has last seen a quorum.
	withoutQuorum int
	// resizer is the node on which it has last requested a size.
	resizer *incarnation
	// idleUntil is the time before which it does not act.
	idleUntil int64
	retired   bool
}

// work acts now and after each interval, until the operator is retired.
func (o *operator) work() {
	if o.retired {
		return
	}
	switch l := o.nodeWithQuorum(); {
	case o.w.now < o.idleUntil:
	case l != nil:
		o.withoutQuorum = 0
		o.act(l)
	default:
		o.withoutQuorum++
		o.restoreQuorum()
	}
	o.w.after(operatorInterval, o.work)
}

// nodeWithQuorum returns a member of the latest configuration that has a quorum, or nil.
func (o *operator) nodeWithQuorum() *incarnation {
	for _, l := range o.w.runningNodes() {
		if o.isCurrent(l) && l.config.Has(l.id) && l.n.Member.Quorum() && !slices.Contains(o.stopping, l) {
			return l
		}
	}
	return nil
}

// isCurrent reports whether a node has durably adopted the latest configuration.
func (o *operator) isCurrent(l *incarnation) bool {
	latest := o.w.witness.latest
	return l.config == l.n.Member.Config() && l.config.Cluster == latest.Cluster && l.config.Epoch == latest.Epoch
}

// restoreQuorum follows no-quorum.md. It first starts the nodes that have a data directory, and
// only then empty ones under the names of the others.
func (o *operator) restoreQuorum() {
	for _, h := range o.w.hosts {
		remedy := 2
		if h.hasState() {
			remedy = 1
		}
		if h.running == nil && h.starts > 0 && o.withoutQuorum >= remedy*operatorPatience {
			o.start(h)
		}
	}
}

// act takes the next action in a cluster with a quorum, of which l is a member.
func (o *operator) act(l *incarnation) {
	for _, h := range o.w.hosts {
		if h.running == nil && o.goal.has(h) && !slices.Contains(o.failed, h) {
			o.start(h)
			return
		}
	}
	size, isSettled := l.config.Size, o.unsettled() == nil
	if isSettled && size >= o.goal.size() {
		o.stopUnwanted(l)
	}
	switch {
	case size > o.goal.size():
		o.resize(l, size-1)
	case size < o.goal.size() && (isSettled || o.resizer != nil):
		o.resize(l, o.goal.size())
	}
}

// stopUnwanted stops the spares that the goal lacks, or else one such member. It stops a member
// only while every seat has a running one, apart from those to be vacated.
func (o *operator) stopUnwanted(l *incarnation) {
	unwanted := slices.DeleteFunc(o.w.runningNodes(), func(n *incarnation) bool { return o.goal.has(n.host) })
	spares := slices.DeleteFunc(slices.Clone(unwanted), func(n *incarnation) bool { return l.config.Has(n.id) })
	for _, n := range spares {
		o.stop(n)
	}
	absent := l.config.Size - len(l.n.Member.Up())
	if len(spares) == 0 && len(unwanted) > 0 && absent < max(o.goal.vacated, 1) {
		o.stop(unwanted[len(unwanted)-1])
	}
}

func (o *operator) start(h *host) {
	h.joinsOnly = true
	h.start(o.w.sizeHint())
}

func (o *operator) stop(l *incarnation) {
	o.stopping = append(o.stopping, l)
	l.stop(progressTimeout, func() {})
}

// resize requests a size, or continues that request.
func (o *operator) resize(l *incarnation, size int) {
	if o.resizer != l {
		o.cancelResize()
	}
	o.resizer = l
	l.requestSize(size)
}

func (o *operator) cancelResize() {
	if l := o.resizer; l != nil && !l.dead {
		l.resizeStopped = l.n.Member.StopResize() == 0
	}
	o.resizer = nil
}

// unsettled describes a running node for which "doctor --wait" would wait, or returns nil.
func (o *operator) unsettled() reason {
	for _, l := range o.w.runningNodes() {
		switch m := l.n.Member; {
		case slices.Contains(o.stopping, l):
			return because("%s is stopping", l.id)
		case !o.isCurrent(l) || !m.Quorum():
			return because("%s has no quorum of the latest configuration", l.id)
		case l.config.Has(l.id) && !(m.HasMerged() && m.Voting()):
			return because("%s has not merged", l.id)
		case l.n.View().Behind() > 0:
			return because("%s is behind", l.id)
		}
	}
	return nil
}

// unreached describes how the cluster differs from the goal, or returns nil.
func (o *operator) unreached() reason {
	c := o.w.witness.latest
	isMember := func(name rune) bool {
		l := o.w.hostOf(string(name)).running
		return l != nil && c.Has(l.id) && l.n.Member.Target() == 0
	}
	lacksMember := strings.ContainsFunc(o.goal.members, func(name rune) bool { return !isMember(name) })
	if o.w.now < o.idleUntil || c.Size != o.goal.size() || lacksMember || len(c.Vacated()) != o.goal.vacated {
		return because("the configuration differs")
	}
	return o.unsettled()
}

// report describes the state of the cluster for a violation.
func (o *operator) report() string {
	s := fmt.Sprintf("the goal is %+v, with %s", o.goal, showConfig(o.w.witness.latest))
	if r := o.unsettled(); r != nil {
		s += "; " + r()
	}
	if o.resizer != nil && o.resizer.refusal != "" {
		s += "; the resize is refused: " + o.resizer.refusal
	}
	return s
}

func (w *world) runningNodes() (running []*incarnation) {
	for _, h := range w.hosts {
		if h.running != nil {
			running = append(running, h.running)
		}
	}
	return running
}
