package confirm

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// When a cluster of one grows, holders need the confirmations of members that have not been asked
// yet. Until those reply, the last confirmation from before the growth suffices. The new members
// adopt their seats after it was requested, so their handover outlasts it: see Responder.OnAdopted.

// soleConfirmation is the last confirmation that sufficed in a cluster of one.
type soleConfirmation struct {
	member paxos.NodeID
	// until is when it expires, in milliseconds.
	until int64
}

// recordSole keeps the confirmation of a group if the cluster has one member. Call it only if the
// confirmation suffices by itself, which it does not once that member has accepted a growth.
func (t *Tracker) recordSole(now int64, g *group) {
	cfg := t.node.Member.Config()
	if cfg.Size != 1 {
		return
	}
	m := cfg.Seats[0].Node
	g.sole = soleConfirmation{member: m, until: g.member(m).until}
	if !g.remote && m.Name == t.node.ProposerID().Name {
		g.sole.until = now + t.localValidity
	}
}

// reliesOnSole reports whether the group's soleConfirmation is valid, and its member is still
// connected and confirms.
func (t *Tracker) reliesOnSole(now int64, g *group, up, confirmers []paxos.NodeID) bool {
	if now >= g.sole.until || !slices.Contains(up, g.sole.member) {
		return false
	}
	t.nextCheck = min(t.nextCheck, g.sole.until)
	return g.node.Node == "" || slices.Contains(confirmers, g.sole.member)
}

// withholdsSuspicion reports whether m has its seat from a growth from one, and cannot have
// suspected the group's node yet.
func (g *group) withholdsSuspicion(now int64, m paxos.NodeID) bool {
	return now < g.sole.until && m != g.sole.member
}
