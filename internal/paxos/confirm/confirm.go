package confirm

import (
	"maps"
	"math"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// DefaultValidity is how long a confirmation counts with the default silence timeout: half of it,
// in milliseconds.
const DefaultValidity = 2500

// never is a time before all others, in milliseconds.
const never = math.MinInt64 / 2

// confirmation is what one member has replied about a group. Times are in milliseconds.
type confirmation struct {
	// until is when its confirmation of the node expires, and replied is when its last reply of any
	// kind does.
	until, replied int64
	// notBefore is the earliest time at which its confirmation counts.
	notBefore int64
	// suspected and next are those of its last paxos.Confirmed.
	suspected uint64
	next      *paxos.Config
}

// counts reports whether the member confirms the node of a group now.
func (c *confirmation) counts(now int64, g *group) bool {
	return now < c.until && now >= c.notBefore && !(g.remote && c.suspected >= g.oldest)
}

// validity is how long a confirmation counts after the request was sent, in milliseconds. For a
// remote holder it is a third of the silence timeout, because the notification may be lost and the
// client then needs another 0.3 to time out.
func (t *Tracker) validity(g *group) int64 {
	if g.remote {
		return t.localValidity * 2 / 3
	}
	return t.localValidity
}

// pollGroups polls and checks all groups.
func (t *Tracker) pollGroups(now int64, out *paxos.Output) {
	t.nextCheck = math.MaxInt64
	for _, g := range slices.Clone(t.groups) {
		if !t.dropIfUnused(now, g) {
			t.poll(now, g, out)
		}
	}
}

// poll sends the requests of a group if they are due, and checks the group.
func (t *Tracker) poll(now int64, g *group, out *paxos.Output) {
	if g.members == nil {
		t.beginGrace(now, g)
	}
	if now-g.lastRequest >= t.localValidity/5 {
		g.lastRequest = now
		t.requestConfirmations(g, out)
	}
	t.checkGroup(now, g, out)
}

// beginGrace gives the members of a new group time for their first replies. A local holder relies
// on its entry meanwhile, because the members that voted for its put have just received data from
// this node. A remote holder waits.
func (t *Tracker) beginGrace(now int64, g *group) {
	g.members, g.graceEnd = make(map[paxos.NodeID]*confirmation), now+t.localValidity*2/5
	for _, m := range t.node.Member.Config().Members() {
		g.members[m] = &confirmation{replied: g.graceEnd}
		if !g.remote {
			g.members[m].until = g.graceEnd
		}
	}
}

// requestConfirmations sends the requests of a group. No request is relayed, because the member has
// to receive data from this node directly. Members without paxos.CapConfirm get a Heartbeat.
func (t *Tracker) requestConfirmations(g *group, out *paxos.Output) {
	if g.needs == (needs{}) {
		return
	}
	cfg, me, id := t.node.Member.Config(), t.node.ProposerID(), paxos.ConfirmID{Group: g.number, Sent: g.lastRequest}
	for _, m := range cfg.Members() {
		var request paxos.Body
		switch {
		case m.Name == me.Name && !g.remote:
			continue
		case g.node.Node == "":
			request = paxos.Heartbeat{ID: id}
		case t.node.Member.Supports(m.Name, paxos.CapConfirm) == paxos.IsSupported:
			request = paxos.Confirm{ID: id, Node: g.node}
		default:
			request = paxos.Heartbeat{ID: id, Ties: []paxos.Tie{g.node}}
		}
		out.Send(cfg, me, m, request).Direct = true
	}
}

// OnHeartbeatReply handles the reply to a Heartbeat. It shows that the member has received data
// from this node. For a remote node it shows only that the connection has not timed out yet, which
// is accepted only from a member that cannot probe.
func (t *Tracker) OnHeartbeatReply(now int64, env *paxos.Envelope, m paxos.HeartbeatReply, out *paxos.Output) {
	if g := t.groupOf(env, m.ID); g != nil {
		counts := !g.remote || t.node.Member.Supports(env.From.Name, paxos.CapConfirm) == paxos.Unsupported
		t.record(now, g, env.From, paxos.Confirmed{ID: m.ID, Heard: m.Tie == paxos.Holds && counts}, out)
	}
}

// OnConfirmed handles the reply of a member that got a Confirm.
func (t *Tracker) OnConfirmed(now int64, env *paxos.Envelope, m paxos.Confirmed, out *paxos.Output) {
	if g := t.groupOf(env, m.ID); g != nil {
		t.record(now, g, env.From, m, out)
	}
}

// groupOf returns the group that a reply is for; nil if there is none, or if the reply is from
// another epoch.
func (t *Tracker) groupOf(env *paxos.Envelope, id paxos.ConfirmID) *group {
	cfg := t.node.Member.Config()
	i := slices.IndexFunc(t.groups, func(g *group) bool { return g.number == id.Group })
	if i < 0 || t.groups[i].members == nil || env.Cluster != cfg.Cluster || env.Epoch != cfg.Epoch {
		return nil
	}
	return t.groups[i]
}

// record stores the reply of a member.
func (t *Tracker) record(now int64, g *group, from paxos.NodeID, m paxos.Confirmed, out *paxos.Output) {
	c, sent := g.member(from), m.ID.Sent
	c.replied = max(c.replied, sent+t.localValidity)
	if !m.Heard {
		c.until, t.nextCheck = 0, 0
		return
	}
	if until := sent + t.validity(g); until >= c.until {
		c.until, c.suspected, c.next = until, m.Suspected, m.Next
	}
	if len(g.waiting) > 0 || m.Next != nil || m.Suspected != 0 {
		t.checkGroup(now, g, out)
	}
}

// member returns the record of a member, and creates it if necessary.
func (g *group) member(m paxos.NodeID) *confirmation {
	if g.members[m] == nil {
		g.members[m] = &confirmation{}
	}
	return g.members[m]
}

// checkGroup notifies the followers of a group if too few members confirm, or if their deadlines
// have passed.
func (t *Tracker) checkGroup(now int64, g *group, out *paxos.Output) {
	size := t.effectiveSize(now)
	var room [2][7]paxos.NodeID // every new remote holder causes a check, which then allocates nothing
	up := t.node.Member.AppendUp(room[0][:0])
	t.nextCheck = min(t.nextCheck, g.lastRequest+t.localValidity/5)
	var confirmers []paxos.NodeID
	if g.node.Node != "" && (len(up) >= minConfirmers(size) || now < g.sole.until) {
		confirmers = t.confirmers(now, room[1][:0], g, up)
	}
	safe := g.node.Node == "" || len(up) >= minConfirmers(size) && t.blocksErasure(g, confirmers, size)
	if safe {
		t.recordSole(now, g)
	}
	sole := t.reliesOnSole(now, g, up, confirmers)
	safe = safe || sole
	switch {
	case g.elsewhere && !sole && t.replying(now, g, up) < paxos.Quorum(size):
		t.notifyGroupLoss(now, g, out)
	case safe && g.remote:
		for _, o := range g.waiting {
			o.confirm(out)
		}
		g.waiting, g.graceEnd = nil, 0
	case safe:
	case g.remote && now < g.graceEnd && len(up) >= minConfirmers(size):
		t.nextCheck = min(t.nextCheck, g.graceEnd)
	default:
		t.notifyGroupLoss(now, g, out)
	}
	t.checkDeadlines(now, g, out)
}

// notifyGroupLoss notifies all followers of a group that their entries may be erased.
func (t *Tracker) notifyGroupLoss(now int64, g *group, out *paxos.Output) {
	g.untimed.each(func(o *follower) { t.notifyLoss(now, o, false, out) })
	for g.timed.Len() > 0 {
		t.notifyLoss(now, g.timed.First(), false, out)
	}
	g.keepUntil = 0
	t.dropIfUnused(now, g)
}

// minConfirmers returns N-Q+1, the number of members that prevent an erasure if they suspect
// nothing.
func minConfirmers(size int) int { return max(1, size-paxos.Quorum(size)+1) }

// blocksErasure reports whether the confirmers are enough, in this configuration and in each
// successor that one of them has accepted: that one may be chosen although none of them learns it.
// Any later one needs the vote of a confirmer, so it is chosen after the request, and its handover
// outlasts the confirmation.
//
// With an even size, all confirmers can miss the new epoch and keep confirming in the old one. But
// one of them has then voted for the new configuration.
func (t *Tracker) blocksErasure(g *group, confirmers []paxos.NodeID, size int) bool {
	for _, m := range confirmers {
		next := g.member(m).next
		if m.Name == t.node.ProposerID().Name {
			next = acceptedConfig(t.node)
		}
		if next == nil || next.Epoch <= t.node.Member.Config().Epoch {
			continue
		}
		seated := 0
		for _, c := range confirmers {
			if next.Has(c) {
				seated++
			}
		}
		if seated < minConfirmers(next.Size) {
			return false
		}
	}
	return len(confirmers) >= minConfirmers(size)
}

// confirmers appends to ms the members that confirm the node of a group.
//
// A member that has just reported a suspicion does not count, because a round may still add that
// suspicion to later ones. For this node, that is any member that recently failed to confirm. The
// holder of a remote node may have come from another node, so the member itself reports its
// suspicions. It also counts while it is disconnected from this node: its connection to the remote
// node is what matters.
//
// This node confirms itself even while it merges after a resize. It votes for no erasure then, and
// later for none of what is tied to it. So the others need as many votes without it.
func (t *Tracker) confirmers(now int64, ms []paxos.NodeID, g *group, up []paxos.NodeID) []paxos.NodeID {
	for _, seat := range t.node.Member.Config().Seats {
		m := seat.Node
		switch c := g.member(m); {
		case !g.remote && m.Name == t.node.ProposerID().Name:
			if t.node.Acceptor.Ties.Creation(m.Name) == g.node.Creation && !t.node.Member.AwaitsFirstMember() {
				ms = append(ms, m)
			}
		case !g.remote && (now >= c.until || !slices.Contains(up, m)):
			if !g.withholdsSuspicion(now, m) {
				c.notBefore = now + paxos.MaxSuspicion
			}
		case c.counts(now, g):
			ms, t.nextCheck = append(ms, m), min(t.nextCheck, c.until)
		}
	}
	return ms
}

// replying counts this node, if it is a member, and the connected members that have replied
// recently.
func (t *Tracker) replying(now int64, g *group, up []paxos.NodeID) (n int) {
	for _, m := range up {
		if m.Name == t.node.ProposerID().Name {
			n++
		} else if until := g.member(m).replied; now < until {
			n, t.nextCheck = n+1, min(t.nextCheck, until)
		}
	}
	return n
}

// OnAdopted schedules a poll of all groups in the new epoch, and forgets former members. A spare
// that became a member counts for a remote node only when the rounds of the old epoch are over,
// because its predecessor may vote in them. That does not apply to a member that restarted, so that
// a rolling restart notifies no holder.
func (t *Tracker) OnAdopted(now int64) {
	cfg := t.node.Member.Config()
	for _, g := range t.groups {
		if g.members == nil {
			continue
		}
		names := make(map[string]bool)
		for m := range g.members {
			names[m.Name] = true
		}
		for _, m := range cfg.Members() {
			if c := g.member(m); g.remote && !names[m.Name] && !g.withholdsSuspicion(now, m) {
				c.notBefore = now + paxos.MaxSuspicion
			}
		}
		maps.DeleteFunc(g.members, func(m paxos.NodeID, _ *confirmation) bool { return !cfg.Has(m) })
		g.lastRequest = never
	}
	t.adoptedAt, t.nextCheck = now, 0
	t.effectiveSize(now)
}

// effectiveSize returns the cluster size by which confirmations are counted. After a shrink,
// members of the larger configuration may still erase an entry until a quorum of them has adopted
// the new one. That is certain once this node has merged and the confirmations of the old epoch
// have expired.
func (t *Tracker) effectiveSize(now int64) int {
	m := t.node.Member
	if cfg := m.Config(); (m.IsEstablished() || !cfg.Has(t.node.ProposerID())) && now-t.adoptedAt >= t.localValidity {
		t.size = cfg.Size
	} else {
		t.size = max(t.size, cfg.Size)
	}
	return t.size
}
