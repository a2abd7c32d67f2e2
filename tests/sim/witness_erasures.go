package sim

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file has the witness's checks of erasures: the tie states that members report, and the cause
// of each erasure.

// recordSuspicion records that a member suspects a tie in a round. A report about several
// suspectable ties does not identify one, so it does not count. Ties to keys are never suspected.
func (x *witness) recordSuspicion(l *incarnation, r *roundView, gs []paxos.Tie, s paxos.TieState) {
	gs = slices.DeleteFunc(slices.Clone(gs), func(g paxos.Tie) bool { return g.Kind == paxos.TieKey })
	if s != paxos.Suspect || len(gs) != 1 {
		return
	}
	if r.suspects == nil {
		r.suspects = make(map[paxos.Tie]*memberSet)
	}
	if r.suspects[gs[0]] == nil {
		r.suspects[gs[0]] = new(memberSet)
	}
	r.suspects[gs[0]].add(l.member)
}

// checkTieReports checks the tie states in a node's messages. On a persistent node they may have
// waited for a write, so the node may know more by now.
func (x *witness) checkTieReports(l *incarnation, es []paxos.Envelope) {
	for _, e := range es {
		var v paxos.Vote
		switch b := e.Body.(type) {
		case paxos.Promise:
			v = b.Vote
		case paxos.Answer:
			v = x.fullVote(l, b)
		case paxos.HeartbeatReply:
			if to := x.incarnationOf(e.To); to != nil {
				x.checkTieState(l, x.heartbeatTies[heartbeatOf{to.number, b.ID}], b.Tie)
			}
		case paxos.Inspected:
			if to := x.incarnationOf(e.To); to != nil {
				x.checkTieState(l, x.inspectedTies[inspectOf{to.number, b.Round}], b.Tie)
			}
		}
		if v.Entry.Live() {
			x.checkTieState(l, v.Entry.Ties, v.Tie)
		}
		if p := v.Provisional; p != nil {
			x.checkTieState(l, p.Entry.Ties, p.Tie)
		}
	}
}

// checkTieState checks that an acceptor has evidence for the tie state that it reports.
func (x *witness) checkTieState(l *incarnation, gs []paxos.Tie, s paxos.TieState) {
	if s != paxos.Gone && l.disk != nil {
		return // the other states can have changed while the message waited for the disk
	}
	switch s {
	case paxos.Gone:
		if !x.w.mayBeGone(gs) {
			x.w.fail("gone, it says, and it is not", "%s says so of%s", l.id, showTies(gs))
		}
	case paxos.Suspect:
		for _, g := range gs {
			if g.Kind == paxos.TieTime && l.clockNow() >= g.Deadline {
				return
			}
			if g.Node != "" && !l.inStartupGrace(g) && (l.lacksConnection(g) || x.w.goneSince(g) <= x.w.now) {
				return // a connection to a later incarnation of that node also counts as none
			}
		}
		x.w.fail("suspected without cause", "%s suspects%s", l.id, showTies(gs))
	case paxos.Holds:
		for _, g := range gs {
			if g.Node != "" && l.graceExpiredUnconnected(g) && !l.mayHandOver() {
				x.w.fail("a node that is never met is trusted", "%s holds on to%s", l.id, showTies(gs))
			}
		}
	}
}

// lacksConnection reports whether l is not connected to the incarnation that a tie names.
func (l *incarnation) lacksConnection(g paxos.Tie) bool {
	h := l.w.hostOf(g.Node)
	return h != l.host && (l.identified[h.index] == nil || l.identified[h.index].creation != g.Creation)
}

// inStartupGrace reports whether l is within its startup grace period and has not yet been
// connected to the node of a tie.
func (l *incarnation) inStartupGrace(g paxos.Tie) bool {
	return !l.everConnected[l.w.hostOf(g.Node).index] && (l.firstInputAt == neverAt || l.w.now+l.jumped < l.firstInputAt+timing.StartupGrace)
}

// graceExpiredUnconnected reports whether l's startup grace period has certainly expired without a
// connection to the node of a tie.
func (l *incarnation) graceExpiredUnconnected(g paxos.Tie) bool {
	h := l.w.hostOf(g.Node)
	return h != l.host && !l.everConnected[h.index] && l.firstInputAt != neverAt && l.w.now-l.pausedFor > l.firstInputAt+timing.StartupGrace+2*timing.HelloInterval
}

func (x *witness) inspected(l *incarnation, e paxos.Envelope, b paxos.Inspected) {
	to := x.incarnationOf(e.To)
	if to == nil {
		return
	}
	if r := x.inspects[inspectOf{to.number, b.Round}]; r != nil {
		x.recordSuspicion(l, r, x.inspectedTies[inspectOf{to.number, b.Round}], b.Tie)
	}
}

// checkErasure checks that an entry is erased or replaced only if it was released, if one of its
// ties is gone, or if a quorum suspected the same tie in one round. If all its ties are deadlines,
// the clocks of a quorum must really have reached one, whatever the members reported.
func (x *witness) checkErasure(l *incarnation, r *roundView, at epochOf, b paxos.Accept, old *paxos.Entry) {
	k := keyBallot{b.Key, old.Rev}
	if released := x.releasesOf(l, k); !b.Entry.Tombstone || released == nil {
		x.checkErasureCause(l, r, at, b, old)
	} else if len(released) == 1 && len(r.suspects) == 0 && !x.w.mayBeGone(old.Ties) { // no other operation would erase it
		released[0].sent = b.Ballot
	}
	x.markErasable(k)
}

func (x *witness) checkErasureCause(l *incarnation, r *roundView, at epochOf, b paxos.Accept, old *paxos.Entry) {
	c := x.configs[at]
	lost := func(g paxos.Tie) bool {
		m := r.suspects[g]
		return m != nil && m.among(x, c) >= paxos.Quorum(c.Size)
	}
	if !x.w.mayBeGone(old.Ties) && (c == nil || r.ballot != b.Ballot || !slices.ContainsFunc(old.Ties, lost)) {
		x.w.fail("erased without cause", "%s proposes %s in place of %s%s", l.id, b.Entry, old, showTies(old.Ties))
	}
	if at, _, only := earliestDeadline(old.Ties); only && c != nil {
		n := 0
		for _, member := range c.Acceptors() {
			if x.w.clockReached(x.w.hostOf(member.Name), at) {
				n++
			}
		}
		if n < c.Quorum() {
			x.w.fail("erased by too few clocks", "%s proposes %s in place of %s%s, which %d clocks have passed", l.id, b.Entry, old, showTies(old.Ties), n)
		}
	}
}

// suspectedErasure is a fast proposal whose proposer only suspects a tie of the entry that it
// replaces.
type suspectedErasure struct {
	by    *incarnation
	round *roundView
	// voters are the other members that have voted for it. shared is set once they and the
	// proposer's are a quorum.
	voters memberSet
	shared bool
}

// confirmSuspicion treats a remote vote for a suspectedErasure as a suspicion, and checks the
// erasure once the suspicions are a quorum.
func (x *witness) confirmSuspicion(l *incarnation, at epochOf, k keyBallot) {
	d, e := x.suspicions[k], x.entries[k]
	if d == nil || d.shared || l.name == d.by.name {
		return
	}
	d.voters.add(l.member)
	c := x.configs[at]
	d.shared = c == nil || d.voters.among(x, c) >= paxos.Quorum(c.Size)-1
	old := x.entries[keyBallot{k.key, e.Prev}]
	if !x.w.mayBeGone(old.Ties) {
		x.checkTieState(l, old.Ties, paxos.Suspect)
	}
	x.recordSuspicion(l, d.round, old.Ties, paxos.Suspect)
	if d.shared {
		x.checkErasure(d.by, d.round, at, paxos.Accept{Key: k.key, Ballot: d.round.ballot, Entry: e}, old)
	}
}
