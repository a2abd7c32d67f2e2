package paxos

import "fmt"

// ProvisionalVote is what a member stores next to its vote for the entry in a fast Prepare, if two
// promises are not a quorum. It proves that this member and the proposer's have promised Entry.Rev,
// and that neither had a vote above the entry's predecessor. So Need of them prove a complete phase
// 1, and together count as copies of a vote. Fewer count for nothing. See "The fast path" in
// docs/internals/protocol.md.
//
// A ProvisionalVote is shared and immutable.
type ProvisionalVote struct {
	// Entry is the entry of the Prepare. Its Rev is the ballot of the vote.
	Entry *Entry
	// Need is Q - 1 in the epoch of that ballot. It is stored because a resize changes Q.
	Need int
	// Tie is the acceptor's view of the ties of a live Entry. Only a Vote reports it.
	Tie TieState
}

// Proposed returns the entry of v, or nil if v is nil.
func (v *ProvisionalVote) Proposed() *Entry {
	if v == nil {
		return nil
	}
	return v.Entry
}

// String describes v, which may be nil, for traces.
func (v *ProvisionalVote) String() string {
	if v == nil {
		return "-"
	}
	return fmt.Sprintf("%s, need %d", v.Entry, v.Need)
}

// IsAt reports whether v, which may be nil, is a vote at ballot b.
func (v *ProvisionalVote) IsAt(b Ballot) bool { return v != nil && v.Entry.Rev == b }

// Commit is Chosen for an entry that a fast quorum has chosen with provisional votes. A member that
// has a provisional vote at Rev first accepts that entry at Ballot.
type Commit struct {
	Key    Key
	Ballot Ballot
	Rev    Rev
}

// Chosen returns the notification that m includes.
func (m Commit) Chosen() Chosen { return Chosen{Key: m.Key, Ballot: m.Ballot} }

// FastQuorum returns how many members must vote for a fast proposal so that it is chosen. A round,
// query or merge misses at most Q - 1 members, so it includes Q - 1 of these.
func (c *Config) FastQuorum() int { return 2*c.Quorum() - 2 }

// HasProvisional reports whether the record has a provisional vote, which needs CapProvisional on
// the wire and format 5 on disk.
func (r KeyRecord) HasProvisional() bool { return r.Provisional != nil }
