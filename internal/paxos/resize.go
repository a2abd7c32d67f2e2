package paxos

import (
	"cmp"
	"slices"
)

// Majorities of sizes N and N ± 1 intersect, so one step of a resize needs no pause. In an online
// resize the members keep voting, and their merge only has to precede the next step. See "Online
// resizes" in docs/internals/protocol.md.

// Online returns next, the result of a resize of c, as a step that keeps the members' votes. The
// members should have CapRepair: one without it does not vote until it has merged.
func (c *Config) Online(next Config) Config {
	next.Reset.Since = c.VotesSince()
	return next
}

// IsOnline reports whether the members kept voting after the last reset. The quorums before and
// after a growth from one need not intersect, so it never is.
func (r *Reset) IsOnline() bool { return r.Since != 0 && len(r.Sources) > 1 }

// MinIntersecting returns the smallest number of Sources that intersects every quorum from before a
// resize.
func (r *Reset) MinIntersecting() int { return len(r.Sources) - r.Need + 1 }

// MinIntersecting returns the smallest number of members that intersects every quorum.
func (c *Config) MinIntersecting() int { return len(c.Seats) - c.Quorum() + 1 }

// IncludesFormerQuorums reports whether the seats that remain of each quorum from before the last
// resize are a quorum of c. A growth to an odd size keeps the quorum, and a shrink to an odd size
// lowers it by the seat that it removes.
func (c *Config) IncludesFormerQuorums() bool { return c.Size%2 == 1 }

// IsResetSource reports whether n is a source of the last reset, and has kept its seat since.
func (c *Config) IsResetSource(n NodeID) bool {
	s, ok := c.Seat(n)
	return ok && s.Since <= c.Reset.Epoch && slices.Contains(c.Reset.Sources, n)
}

// KeepsVote reports whether n votes while it merges.
func (c *Config) KeepsVote(n NodeID) bool { return c.Reset.IsOnline() && c.IsResetSource(n) }

// VotesSince returns the first epoch whose votes count as votes in c, and not as copies. No quorum
// since then was larger than that of c, so a quorum of such votes proves that an entry was chosen.
func (c *Config) VotesSince() Epoch {
	if c.Reset.Since != 0 && c.Reset.Need <= c.Quorum() {
		return c.Reset.Since
	}
	return cmp.Or(c.Reset.Epoch, 1)
}

// Proof returns how many nodes must have voted like h to prove that its ballot was chosen, or 0 if
// h proves nothing.
func (c *Config) Proof(h Held) int {
	switch {
	case !h.Own:
		return 0
	case h.Epoch == Proven:
		return 1
	case h.Epoch >= c.Reset.Epoch:
		return c.Quorum()
	case c.Reset.Since != 0 && h.Epoch >= c.Reset.Since:
		return c.Reset.Need
	}
	return 0
}
