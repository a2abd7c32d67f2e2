package confirm

import (
	"math"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// needs is what followers need from the members.
type needs struct {
	// node is the node whose connections the members have to confirm; zero if there is none.
	node paxos.Tie
	// remote reports whether node is not this one.
	remote bool
	// elsewhere reports whether the entry also has another tie that can fail. A quorum has to reply
	// then, so that this node learns of the erasure.
	elsewhere bool
}

// group has the followers with the same needs, which share their requests.
type group struct {
	needs
	number uint64
	// untimed are the followers without a deadline, and timed are those with one.
	untimed followerList
	timed   containers.IndexedHeap[*follower]
	// waiting are the remote holders that are not confirmed yet.
	waiting []*follower
	// oldest is the lowest rev counter of all followers that have joined.
	oldest uint64
	// members has the last replies.
	members map[paxos.NodeID]*confirmation
	// sole covers the growth of a cluster of one.
	sole soleConfirmation
	// lastRequest is when the last requests were sent, in milliseconds.
	lastRequest int64
	// graceEnd is when the time for the first replies is over, in milliseconds. For a remote node
	// it is set to 0 once enough members have confirmed it.
	graceEnd int64
	// keepUntil is until when the group is polled although it has no followers, in milliseconds.
	keepUntil int64
}

// Before orders followers by the times at which their deadlines need attention.
func (o *follower) Before(p *follower) bool { return o.dueAt < p.dueAt }

// Place returns the follower's position among those with a deadline: see containers.IndexedHeap.
func (o *follower) Place() *int { return &o.positions[2] }

// localTies returns a tie to this incarnation of this node.
func (t *Tracker) localTies() []paxos.Tie {
	return []paxos.Tie{{Kind: paxos.TieNode, Node: t.node.ProposerID().Name}}
}

// earliestDeadline returns the earliest deadline among ties, or 0 if there is none.
func earliestDeadline(ties []paxos.Tie) (until int64) {
	if until = paxos.Deadline(ties); until == paxos.Forever {
		return 0
	}
	return until
}

// isRemote reports whether a follower runs on another node.
func (t *Tracker) isRemote(o *follower) bool {
	return o.Node != "" && o.Node != t.node.ProposerID().Name
}

// needsOf returns the needs of a follower of an entry with these ties. The node to confirm is the
// follower's if a tie names it, and otherwise this one if a tie names it. A tie without a creation
// is to this incarnation.
func (t *Tracker) needsOf(o *follower, ties []paxos.Tie) (n needs) {
	name, emptiable := t.node.ProposerID().Name, false
	n.remote = t.isRemote(o) && slices.ContainsFunc(ties, func(g paxos.Tie) bool { return g.Node == o.Node })
	if n.remote {
		name = o.Node
	}
	for _, g := range ties {
		switch {
		case g.Kind == paxos.TieKey:
			lasts := t.isGeneration != nil && t.isGeneration(g)
			n.elsewhere, emptiable = n.elsewhere || !lasts, true
		case g.Kind == paxos.TieTime:
		case g.Node != name:
			n.elsewhere = true
		case g.Creation == 0:
			n.node = paxos.Tie{Kind: paxos.TieNode, Node: name, Creation: t.node.Acceptor.Ties.Creation(name)}
		default:
			n.node = paxos.Tie{Kind: paxos.TieNode, Node: name, Creation: g.Creation}
		}
	}
	// No quorum can empty a bucket without one of the members that confirm a node.
	n.elsewhere = n.elsewhere || emptiable && n.node.Node == ""
	return n
}

// join adds a follower to the group with its needs. If neither a lost connection nor a deadline can
// erase the entry, it needs none.
func (t *Tracker) join(o *follower, n needs, until int64, out *paxos.Output) {
	if o.tiesKnown && !n.remote {
		o.confirm(out)
	}
	o.deadline = until
	if n == (needs{}) && until == 0 {
		return
	}
	i := slices.IndexFunc(t.groups, func(g *group) bool { return g.needs == n })
	if i < 0 {
		t.lastGroup = (t.lastGroup + 1) % paxos.MaxConfirmGroups
		i = len(t.groups)
		t.groups = append(t.groups, &group{needs: n, number: t.lastGroup, untimed: followerList{kind: 1}, oldest: math.MaxUint64, lastRequest: never})
		t.nextCheck = 0
	}
	g := t.groups[i]
	o.group = g
	if n.remote {
		g.waiting, g.oldest, t.nextCheck = append(g.waiting, o), min(g.oldest, o.Rev.Counter), 0
	}
	t.list(o)
}

// list adds a follower to the list of its group that suits its deadline.
func (t *Tracker) list(o *follower) {
	g := o.group
	if o.deadline == 0 {
		g.untimed.add(o)
		return
	}
	o.dueAt = t.nextDue(o)
	g.timed.Add(o)
	if g.timed.First() == o {
		t.nextCheck = 0
	}
}

// joinKnown adds a follower to the group for the ties of its entry.
func (t *Tracker) joinKnown(o *follower, ties []paxos.Tie, out *paxos.Output) {
	o.tiesKnown = true
	t.join(o, t.needsOf(o, ties), earliestDeadline(ties), out)
}

// joinUnknown adds a follower to a group until the ties of its entry have been read. A local holder
// is assumed to depend on this node. A remote holder does not rely on its entry yet.
func (t *Tracker) joinUnknown(o *follower, out *paxos.Output) {
	if t.isRemote(o) {
		t.join(o, needs{elsewhere: true}, 0, out)
	} else {
		t.join(o, t.needsOf(o, t.localTies()), t.initialDeadline(o, out), out)
	}
}

// renew moves the deadline of a follower to that of a chosen entry of its tenure, if that is later.
// It stays in its group, which has the confirmations so far and awaits those in flight.
//
// A follower that misses a renewal is notified at the earlier deadline, which is safe.
func (t *Tracker) renew(o *follower, e *paxos.Entry) {
	g := o.group
	if g == nil || o.deadline == 0 || paxos.Deadline(e.Ties) <= o.deadline {
		return
	}
	g.timed.Remove(o)
	o.deadline = earliestDeadline(e.Ties)
	t.list(o)
}

// leave removes a follower from its group.
func (t *Tracker) leave(now int64, o *follower) {
	g := o.group
	if g == nil {
		return
	}
	o.group = nil
	if o.deadline == 0 {
		g.untimed.remove(o)
	} else {
		g.timed.Remove(o)
	}
	if g.remote && o.Ties != nil {
		g.keepUntil = now + t.localValidity
	}
	t.dropIfUnused(now, g)
}

// dropIfUnused deletes a group without followers, unless it is kept for later ones, and reports
// whether it has.
func (t *Tracker) dropIfUnused(now int64, g *group) bool {
	if len(g.untimed.items)+g.timed.Len() > 0 {
		return false
	}
	g.waiting, g.oldest = nil, math.MaxUint64
	if g.keepUntil != 0 && now < g.keepUntil {
		return false
	}
	t.groups = slices.DeleteFunc(t.groups, func(x *group) bool { return x == g })
	return true
}

// regroup moves a follower to the group for the ties of its entry. A new group takes over the
// replies of the old one, because a second grace period would give the follower more time than the
// members do.
func (t *Tracker) regroup(now int64, o *follower, ties []paxos.Tie, out *paxos.Output) {
	from := o.group
	t.leave(now, o)
	t.joinKnown(o, ties, out)
	if g := o.group; from != nil && from.members != nil && g != nil && g.members == nil && !g.remote && !t.isRemote(o) {
		g.members = make(map[paxos.NodeID]*confirmation)
		for m, c := range from.members {
			g.members[m] = new(*c)
		}
	}
}
