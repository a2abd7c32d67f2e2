package paxos

import (
	"math"
	"slices"
)

// A tombstone is collected only if every member has it. So the seat of a member that stays down is
// vacated: the member is replaced by a placeholder, which never merges and has no state. An older
// node takes that for a disconnected member. See "Vacated seats" in docs/internals/protocol.md.

// placeholderIncarnation is above the incarnation of every node.
const placeholderIncarnation = math.MaxInt64

// Placeholder returns the ID that has the seat of n after it was vacated. It keeps the name, so
// that the nodes continue to dial the former member.
func (n NodeID) Placeholder() NodeID {
	return NodeID{Name: n.Name, Incarnation: placeholderIncarnation}
}

// IsPlaceholder reports whether n stands for a vacated seat, and not for a node.
func (n NodeID) IsPlaceholder() bool { return n.Incarnation == placeholderIncarnation }

// Vacate replaces a member by its placeholder. The size and the quorum stay.
func (c *Config) Vacate(member NodeID) Config { return c.Replace(member, member.Placeholder()) }

// Vacated returns the placeholders among the members.
func (c *Config) Vacated() []NodeID {
	return slices.DeleteFunc(c.Members(), func(n NodeID) bool { return !n.IsPlaceholder() })
}

// Acceptors returns the members that may have state: all but the placeholders.
func (c *Config) Acceptors() []NodeID { return slices.DeleteFunc(c.Members(), NodeID.IsPlaceholder) }

// Messages that precede the vacating of a seat. They require CapVacate.
type (
	// VacancyRequest requests a Dispensable from a member. Confirmed has the members that a quorum
	// has reported as failed. The receiver starts a pass of anti-entropy, unless its last one began
	// after an earlier confirmation of them.
	VacancyRequest struct{ Confirmed []NodeID }
	// Dispensable is the reply.
	Dispensable struct {
		// Failed has the members that have failed in the sender's view.
		Failed []NodeID
		// IsCurrent is set if the sender has completed a pass since a member last connected to it.
		IsCurrent bool
		// Members has those whose failure was confirmed before the sender's last complete pass
		// began. The sender has every entry that was chosen with their votes.
		Members []NodeID
	}
)
